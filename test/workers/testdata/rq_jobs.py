"""An RQ application. Run as a program it is the producer: for each line of input it sends one job, and prints the line once the job is accepted."""
import os
import sys

import redis
import rq


def note(number):
    with open(os.environ["DONE_FILE"], "a") as done:
        done.write(f"{number}\n")
    return number


if __name__ == "__main__":
    client = redis.Redis.from_url(os.environ["REDIS_URL"])
    queues = [rq.Queue(f"q{i}", connection=client) for i in range(3)]
    for line in sys.stdin:
        number = int(line)
        while True:
            try:
                queues[number % 3].enqueue("rq_jobs.note", number)
                break
            except redis.RedisError as error:  # the job was not accepted
                print(error, file=sys.stderr)
        print(number, flush=True)
