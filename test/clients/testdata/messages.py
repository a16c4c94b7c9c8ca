# Subscribes with redis-py on its defaults and prints each message as a line of
# JSON. Arguments: host, port, name of the channel.
import json
import sys

import redis

client = redis.Redis(host=sys.argv[1], port=int(sys.argv[2]))
pubsub = client.pubsub()
pubsub.subscribe(sys.argv[3])
for message in pubsub.listen():
    if message["type"] == "subscribe":
        print(json.dumps("subscribed"), flush=True)
    else:
        print(json.dumps(message["data"].decode()), flush=True)
