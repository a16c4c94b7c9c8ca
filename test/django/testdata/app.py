"""Uses Django's cache from several threads, and checks every reply: app.py BACKEND CACHE_BYTES URL...

It reads commands from standard input, and answers each with one line of JSON. The workers keep running between commands.

    use NODE...   spread the workers over the URLs with these numbers, counted from 1
    write BYTES   wait until the workers have written that much more
    clear         have a worker clear the cache
    scan NODE     read every key at one node
    stop          end the workers
"""
import collections
import itertools
import json
import random
import sys
import threading
import time

import django
from django.conf import settings
from django.core.cache import caches

WORKERS = 6
PAGE_BYTES = 10_000
COUNTERS = 8  # of each worker
COUNTER_STEP = 10**6  # a counter starts at its version times this
TIMEOUT = 3600

backend, cache_bytes, urls = sys.argv[1], int(sys.argv[2]), sys.argv[3:]
settings.configure(CACHES={str(i + 1): {"BACKEND": backend, "LOCATION": url} for i, url in enumerate(urls)})
django.setup()
pages = [f"page:{i}" for i in range(3 * cache_bytes // PAGE_BYTES)]


class Model:
    """What the cache may hold. Each key has one writer and rising versions. Any key may be missing, because of eviction."""

    def __init__(self):
        self.lock = threading.Lock()
        self.versions = itertools.count(1)
        self.stored = collections.defaultdict(int)  # the last acknowledged version
        self.floor = collections.defaultdict(lambda: 1)  # lower versions were deleted or replaced
        self.counts = collections.Counter()
        self.faults = []
        self.written = 0

    def next_version(self):
        with self.lock:
            return next(self.versions)

    def wrote(self, key, version, size):
        with self.lock:
            self.stored[key] = version
            self.floor[key] = max(self.floor[key], version)
            self.written += size

    def snapshot(self, keys=None):
        with self.lock:
            return {key: self.stored[key] for key in keys or self.stored}

    def deleted(self, snapshot):
        with self.lock:
            for key, version in snapshot.items():
                self.floor[key] = max(self.floor[key], version + 1)

    def floors(self, keys):
        with self.lock:
            self.counts["reads of deleted keys"] += sum(0 < self.stored[key] < self.floor[key] for key in keys)
            return {key: self.floor[key] for key in keys}

    def is_absent(self, key):
        with self.lock:
            return self.stored[key] < self.floor[key]

    def count(self, name, n=1):
        with self.lock:
            self.counts[name] += n

    def fault(self, text):
        with self.lock:
            if len(self.faults) < 20:
                self.faults.append(f"{time.strftime('%T')} {text}")

    def report(self):
        with self.lock:
            report = {"counts": self.counts, "faults": self.faults, "written": self.written}
            self.counts, self.faults = collections.Counter(), []
            return report


model = Model()


def page(key, version):
    return {"key": key, "version": version, "body": random.Random(version).randbytes(PAGE_BYTES)}


def read(node, keys):
    """Reads and checks pages. It returns how many of them exist."""
    floors = model.floors(keys)
    found = caches[node].get_many(keys) if len(keys) > 1 else {keys[0]: caches[node].get(keys[0])}
    found = {key: value for key, value in found.items() if value is not None}
    for key, value in found.items():
        if value != page(key, value["version"]):
            model.fault(f"wrong: node {node} returns a value that {key} never had")
        elif value["version"] < floors[key]:
            model.fault(f"stale: node {node} returns version {value['version']} of {key}, but versions below {floors[key]} are gone")
    return len(found)


class Worker(threading.Thread):
    """Each operation is named after the method of Django's cache that it calls."""

    def __init__(self, number):
        super().__init__(daemon=True)
        self.random = random.Random(number)
        self.own = pages[number::WORKERS]
        self.counters = {f"counter:{number}:{i}": None for i in range(COUNTERS)}
        self.orders = collections.deque()
        self.node = None
        self.stopped = False

    def run(self):
        weights = {self.get: 30, self.get_many: 6, self.set: 20, self.set_many: 6, self.add: 8, self.incr: 8, self.touch: 6,
                   self.delete: 10, self.delete_many: 3}
        while not self.stopped:
            if self.orders:
                self.call(self.orders[0])
                self.orders.popleft()
            else:
                self.call(self.random.choices(list(weights), weights.values())[0])

    def call(self, operation):
        try:
            operation()
        except Exception as e:
            model.fault(f"error: {operation.__name__} at node {self.node}: {e!r}")
        model.count(operation.__name__)

    def order(self, operation):
        """Runs an operation between two others, and waits for it."""
        self.orders.append(operation)
        while self.orders:
            time.sleep(0.005)

    def use(self, node):
        def switch():
            self.node = node

        if self.is_alive():
            self.order(switch)
        else:
            self.node = node
            self.start()

    @property
    def cache(self):
        return caches[self.node]

    def pick(self, keys, n=1):
        """Returns different keys, and prefers the first keys of the list."""
        picked = set()
        while len(picked) < n:
            picked.add(keys[int(len(keys) * self.random.random() ** 3)])
        return sorted(picked)

    def expect(self, absent, existed, method, key):
        if absent and existed:
            model.fault(f"stale: {method} at node {self.node} finds {key}, which is gone")

    def get(self):
        model.count("hits", read(self.node, self.pick(pages)))

    def get_many(self):
        model.count("hits", read(self.node, self.pick(pages, 8)))

    def set(self):
        [key], version = self.pick(self.own), model.next_version()
        self.cache.set(key, page(key, version), self.random.choice([TIMEOUT, None]))
        model.wrote(key, version, PAGE_BYTES)

    def set_many(self):
        values = {key: page(key, model.next_version()) for key in self.random.sample(self.own, 5)}
        failed = self.cache.set_many(values, TIMEOUT)
        if failed:
            model.fault(f"error: set_many at node {self.node} fails for {failed}")
        for key, value in values.items():
            model.wrote(key, value["version"], PAGE_BYTES)

    def add(self):
        [key], version = self.pick(self.own), model.next_version()
        absent = model.is_absent(key)
        added = self.cache.add(key, page(key, version), TIMEOUT)
        self.expect(absent, not added, "add", key)
        if added:
            model.wrote(key, version, PAGE_BYTES)

    def touch(self):
        [key] = self.pick(self.own)
        absent = model.is_absent(key)
        self.expect(absent, self.cache.touch(key, TIMEOUT), "touch", key)

    def delete(self):
        [key] = self.pick(self.own)
        absent, before = model.is_absent(key), model.snapshot([key])
        self.expect(absent, self.cache.delete(key), "delete", key)
        model.deleted(before)

    def delete_many(self):
        before = model.snapshot(self.pick(self.own, 4))
        self.cache.delete_many(list(before))
        model.deleted(before)

    def clear(self):
        before = model.snapshot()
        self.cache.clear()
        model.deleted(before)

    def incr(self):
        key = self.random.choice(list(self.counters))
        absent, last = model.is_absent(key), self.counters[key]
        try:
            now = self.cache.incr(key)
        except ValueError:  # Django's answer for a missing key
            now = None
        # Django's backend sends EXISTS and then INCR, so a key that is evicted between them becomes 1, as in Redis.
        if now in (None, 1):
            version = model.next_version()
            self.counters[key] = version * COUNTER_STEP
            self.cache.set(key, self.counters[key], TIMEOUT)
            model.wrote(key, version, 0)
            return
        self.expect(absent, True, "incr", key)
        if now - 1 != last:
            model.fault(f"wrong: incr at node {self.node} takes {key} from {last} to {now}")
        self.counters[key] = now
        model.count("increments")


def main():
    workers = [Worker(number) for number in range(WORKERS)]
    for line in sys.stdin:
        command, *args = line.split()
        if command == "use":
            for worker, node in zip(workers, itertools.cycle(args)):
                worker.use(node)
        elif command == "write":
            goal = model.written + int(args[0])
            while model.written < goal and not model.faults:
                time.sleep(0.02)
        elif command == "clear":
            worker = random.choice(workers)
            worker.order(worker.clear)
        elif command == "scan":
            for first in range(0, len(pages), 50):
                model.count("scanned bytes", PAGE_BYTES * read(args[0], pages[first:first + 50]))
        elif command == "stop":
            for worker in workers:
                worker.stopped = True
                worker.join()
        else:
            sys.exit(f"unknown command {command}")
        print(json.dumps(model.report()), flush=True)


main()
