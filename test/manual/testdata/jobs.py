"""The Celery application of the guides' test. The module broker has its connection.

Run as a program, it is the producer. It sends jobs to the queues "now" and "later" in turn, and notes each accepted job.
While the file "hold" exists, it sends nothing, and keeps the file "held".
"""
import pathlib
import sys
import time
import uuid

from broker import app


def append(file, job):
    with open(file, "a") as out:
        out.write(f"{job}\n")


@app.task(name="note")
def note(job):
    append("done", job)


def send(queue):
    job = f"{queue}-{uuid.uuid4()}"
    try:
        note.apply_async((job,), queue=queue)
    except Exception as error:  # the job was not accepted
        print(error, file=sys.stderr)
    else:
        append("accepted", job)


if __name__ == "__main__":
    while True:
        if pathlib.Path("hold").exists():
            pathlib.Path("held").touch()
        else:
            send("now")
            send("later")
        time.sleep(0.1)
