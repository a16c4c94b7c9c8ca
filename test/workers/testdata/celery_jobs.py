"""A Celery application. Run as a program it is the producer: for each line of input it sends one job, and prints the line once the job is accepted."""
import os
import sys

from celery import Celery

app = Celery("celery_jobs", broker=os.environ["REDIS_URL"])


@app.task(name="note")
def note(number):
    with open(os.environ["DONE_FILE"], "a") as done:
        done.write(f"{number}\n")


if __name__ == "__main__":
    for line in sys.stdin:
        number = int(line)
        while True:
            try:
                note.apply_async((number,), queue=f"q{number % 3}")
                break
            except Exception as error:  # the job was not accepted
                print(error, file=sys.stderr)
        print(number, flush=True)
