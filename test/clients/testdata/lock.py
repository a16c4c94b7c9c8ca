"""Several clients count under the Lock of redis-py: lock.py host port db. Prints how often the lock was taken."""
import sys
import threading
import time

import redis

CLIENTS, EACH = 4, 25
host, port, db = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
taken, errors = [], []


def work():
    r = redis.Redis(host=host, port=port, db=db)
    done, until = 0, time.time() + 60
    while done < EACH and time.time() < until:
        try:
            with r.lock("lock", timeout=10, sleep=0.005):
                n = int(r.get("counted") or 0)
                r.set("counted", n + 1)
                taken.append(n + 1)
                done += 1
        except redis.exceptions.RedisError as e:  # while a node dies
            errors.append(repr(e))
            time.sleep(0.05)


threads = [threading.Thread(target=work) for _ in range(CLIENTS)]
for t in threads:
    t.start()
for t in threads:
    t.join()
# An answer that was lost may have counted. Two that held the lock at once would have written one number.
print(f"{len(taken)} times, {len(errors)} errors {sorted(set(errors))[:3]}")
sys.exit(len(set(taken)) != len(taken) or len(taken) != CLIENTS * EACH)
