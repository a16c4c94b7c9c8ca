"""Calls the JSON and Bloom methods of redis-py: documents.py plain|cluster host:port prefix.

It uses RESP2, and then the library's default, RESP3. A call without a path sends a legacy path.
"""
import sys

import redis

mode, address, prefix = sys.argv[1:]


def same(got, want):
    if repr(got) != repr(want):  # unlike ==, it sees the order of members and the kinds of numbers
        raise AssertionError(f"got {got!r}, want {want!r}")


def documents(j, k):
    doc = {"name": "Ada", "n": 1, "tags": ["a"], "on": True, "home": {"n": 2.0}}
    same(j.set(k, ".", doc), True)
    same(j.get(k), doc)
    same(j.get(k, "name", no_escape=True), "Ada")
    same(j.get(k, "$..n", "$.on"), {"$..n": [1, 2.0], "$.on": [True]})
    same(j.get(k + "none"), None)
    same(j.set(k, "$.n", 5, nx=True), None)
    same(j.set(k, "$.n", 5, xx=True), True)
    same(j.type(k), b"object")
    same(j.type(k, "$..n"), [b"integer", b"number"])
    same(j.numincrby(k, "$..n", 2), [7, 4.0])
    same(j.nummultby(k, ".n", 2), 14)
    same(j.strappend(k, "m", "$.name"), [4])
    same(j.strlen(k, ".name"), 4)
    same(j.toggle(k, ".on"), False)
    same(j.toggle(k, "$.on"), [1])
    same(j.arrappend(k, "$.tags", "c", "d"), [3])
    same(j.arrinsert(k, ".tags", 1, "b"), 4)
    same(j.arrindex(k, "$.tags", "c"), [2])
    same(j.arrpop(k, ".tags"), "d")
    same(j.arrtrim(k, "$.tags", 1, 2), [2])
    same(j.arrlen(k, "$.*"), [None, None, 2, None, None])
    same(j.objkeys(k), list(doc))
    same(j.objlen(k), 5)
    same(j.resp(k, ".tags"), ["[", "b", "c"])
    same(j.debug("MEMORY", k) > 0, True)
    same(j.mget([k, k + "none"], "$.n"), [[14], None])
    same(j.clear(k, "$.home"), 1)
    same(j.forget(k, "$.on"), 1)
    same(j.get(k), {"name": "Adam", "n": 14, "tags": ["b", "c"], "home": {}})
    same(j.delete(k), 1)
    p = j.pipeline()
    p.set(k, "$", {"n": 1})
    p.numincrby(k, "$.n", 1)
    same(p.execute(), [True, [2]])


def filters(bf, k, no, yes):
    same(bf.create(k, 0.0001, 100, expansion=4), True)
    same(bf.add(k, "a"), yes)
    same(bf.madd(k, "a", "b"), [no, yes])
    same(bf.exists(k, "b"), yes)
    same(bf.mexists(k, "a", "z"), [yes, no])
    info = bf.info(k)
    same([info.capacity, info.filterNum, info.insertedNum, info.expansionRate, info.size > 0], [100, 1, 2, 4, True])
    same(bf.insert(k + "2", ["a", "a"], capacity=10, error=0.001, noScale=True), [yes, no])
    cursor, chunk = bf.scandump(k, 0)
    while cursor:
        bf.loadchunk(k + "copy", cursor, chunk)
        cursor, chunk = bf.scandump(k, cursor)
    same(bf.mexists(k + "copy", "a", "b", "z"), [yes, yes, no])


for options, answers in ({"protocol": 2}, (0, 1)), ({}, (False, True)):
    c = (redis.RedisCluster if mode == "cluster" else redis.Redis).from_url("redis://" + address, **options)
    name = f"{prefix}{options.get('protocol', 3)}"
    documents(c.json(), "{%s}doc" % name)
    filters(c.bf(), name + "filter", *answers)
print("redis-py", redis.__version__)
