"""Has two workers of RQ do jobs in database 2: jobs.py host port."""
import logging
import multiprocessing
import sys
import time
from datetime import datetime, timezone

import redis
import rq
from rq.command import send_shutdown_command
from rq.scheduler import RQScheduler


def square(n):
    rq.get_current_job().connection.rpush("done", n)
    return n * n


def third_time_lucky():
    attempt = rq.get_current_job().connection.incr("attempts")
    if attempt < 3:
        raise RuntimeError("not yet")
    return attempt


def work(name, burst=False):
    worker = rq.Worker([high, low], name=name, connection=client)
    # With redis-py 8, a worker that ends can wait a minute for its subscriber thread, also on Redis.
    worker.unsubscribe = lambda: None
    # Some jobs fail on purpose. What ends a worker is still shown.
    logging.getLogger("rq.worker").addFilter(lambda record: "exception raised while executing" not in record.getMessage())
    worker.work(burst=burst, logging_level="ERROR")


def start(*args):
    worker = multiprocessing.get_context("fork").Process(target=work, args=args)
    worker.start()
    return worker


def until(what, holds):
    while not holds():
        assert time.monotonic() < give_up, f"still waiting for {what}"
        time.sleep(0.02)


def equal(got, want):
    assert got == want, f"got {got!r}, want {want!r}"


def ended(worker):
    until("a worker to end", lambda: not worker.is_alive())
    equal(worker.exitcode, 0)


def done():
    return [int(n) for n in client.lrange("done", 0, -1)]


def main():
    # One worker shows the order: by queue, then by place in it, and a job after the one it depends on.
    jobs = {2: low.enqueue("jobs.square", 2), 4: low.enqueue("jobs.square", 4)}
    jobs[1] = low.enqueue("jobs.square", 1, at_front=True)
    jobs[3] = high.enqueue("jobs.square", 3, depends_on=jobs[2])
    jobs[0] = high.enqueue("jobs.square", 0)
    low.enqueue("jobs.square", -1).cancel()
    ended(start("first", True))
    equal(done(), [0, 1, 2, 3, 4])

    # Two wait in BLPOP before there is work.
    workers = {name: start(name) for name in ("a", "b")}
    until("both workers to block", lambda: client.info("clients")["blocked_clients"] == 2)
    for n in range(5, 29):
        jobs[n] = (high, low)[n % 2].enqueue("jobs.square", n)
    retried = low.enqueue("jobs.third_time_lucky", retry=rq.Retry(max=2))
    failed = low.enqueue("operator.truediv", 1, 0)

    # Of two scheduled jobs only the one that is due runs.
    jobs[29] = low.enqueue_at(datetime(2001, 1, 1, tzinfo=timezone.utc), "jobs.square", 29)
    later = low.enqueue_at(datetime(2201, 1, 1, tzinfo=timezone.utc), "jobs.square", -2)
    scheduler = RQScheduler([low], connection=client)
    scheduler.acquire_locks()
    scheduler.enqueue_scheduled_jobs()

    for job in [*jobs.values(), retried, failed]:
        until(job.description, lambda: job.get_status() in ("finished", "failed"))
    until("both workers to block again", lambda: client.info("clients")["blocked_clients"] == 2)
    for name, worker in workers.items():
        send_shutdown_command(client, name)
        ended(worker)

    equal(sorted(done()), list(range(30)))
    equal({n: job.return_value() for n, job in jobs.items()}, {n: n * n for n in range(30)})
    equal(retried.return_value(), 3)
    trace = failed.latest_result().exc_string
    assert "ZeroDivisionError" in trace, trace
    equal(low.failed_job_registry.get_job_ids(), [failed.id])
    equal(low.scheduled_job_registry.get_job_ids(), [later.id])
    equal(high.finished_job_registry.count + low.finished_job_registry.count, 31)
    equal((high.count, low.count, rq.Worker.count(connection=client)), (0, 0, 0))
    print(f"RQ {rq.VERSION}: 30 jobs done once, 1 retried, 1 failed, 1 cancelled, 1 not due")


if __name__ == "__main__":
    client = redis.Redis(host=sys.argv[1], port=int(sys.argv[2]), db=2)
    high, low = (rq.Queue(name, connection=client) for name in ("high", "low"))
    give_up = time.monotonic() + 45  # before the test kills this program, which would leave the workers behind
    try:
        main()
    finally:
        for child in multiprocessing.active_children():
            child.kill()
