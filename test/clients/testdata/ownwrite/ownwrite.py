"""Reads its own writes through redis-py's cache: ownwrite.py forward|cluster host port rounds."""
import json
import sys

import redis
from redis.cache import CacheConfig

mode, host, port, rounds = sys.argv[1:]
kind = redis.RedisCluster if mode == "cluster" else redis.Redis
client = kind(host=host, port=int(port), protocol=3, cache_config=CacheConfig(), decode_responses=True)
stale = 0
for i in range(int(rounds)):
    key = f"redis-py:{mode}:{i % 50}"
    client.set(key, i)
    stale += sum(client.get(key) != str(i) for _ in range(2))
print(json.dumps({"version": redis.__version__, "stale": stale}))
