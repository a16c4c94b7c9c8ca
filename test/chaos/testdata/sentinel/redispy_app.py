"""Writes ten times a second, and prints "done" after each write."""
import os
import sys
import time

import redis

hosts = os.environ["SENTINELS"].split()
master = redis.Sentinel([(host, 26379) for host in hosts], socket_timeout=0.5).master_for("mymaster", socket_timeout=2)
while True:
    time.sleep(0.1)
    try:
        master.incr("redis-py")
        print("done", flush=True)
    except redis.RedisError as error:
        print(error, file=sys.stderr)
