"""A Celery application. Run as a program, it sends ten jobs a second. Each job prints "done"."""
import os
import sys
import time

from celery import Celery

app = Celery("celery_app", broker=";".join(f"sentinel://{host}:26379" for host in os.environ["SENTINELS"].split()))
app.conf.broker_transport_options = {
    "master_name": "mymaster",
    "socket_timeout": 2,
    "sentinel_kwargs": {"socket_timeout": 0.5},
}


@app.task(name="note")
def note():
    os.write(1, b"done\n")


while __name__ == "__main__":
    time.sleep(0.1)
    try:
        note.delay()
    except Exception as error:
        print(error, file=sys.stderr)
