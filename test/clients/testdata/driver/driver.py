"""Runs pipelines with redis-py: driver.py forward|cluster address... See scriptdriver_test.go for the protocol."""
import json
import sys

import redis
from redis.cluster import ClusterNode, RedisCluster


def say(**message):
    print(json.dumps(message), flush=True)


seeds = [(host, int(port)) for host, port in (a.split(":") for a in sys.argv[2:])]
client = RedisCluster(startup_nodes=[ClusterNode(*s) for s in seeds]) if sys.argv[1] == "cluster" else redis.Redis(*seeds[0])
say(version=redis.__version__)
for request in map(json.loads, sys.stdin):
    try:
        pipeline = client.pipeline(transaction=False)
        for command in request["commands"]:
            pipeline.execute_command(*command)
        say(id=request["id"], replies=pipeline.execute())
    except Exception as e:  # every kind of failure is a result
        say(id=request["id"], error=f"{type(e).__name__}: {e}")
