"""Uses a cache library as its makers set it: framework.py django|cachelib|dogpile|dynaconf host port name."""
import sys

mode, host, port, name = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
many = {f"{name}:{i}": i for i in range(100)}


def want(what, got, expected):
    if got != expected:
        raise AssertionError(f"{what} is {got!r}, not {expected!r}")


def django():
    import django
    from django.conf import settings

    def redis(db):
        return {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://{host}:{port}/{db}"}

    settings.configure(SECRET_KEY="x", CACHES={"default": redis(0), "other": redis(1)})
    django.setup()
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import caches

    for cache in caches["default"], caches["other"]:
        cache.set_many(many, timeout=100)
        want("get_many", cache.get_many(many), many)
        want("delete_many", cache.delete_many(many), len(many))
        want("get_many of nothing", cache.get_many(many), {})
        cache.set("n", 5)
        want("incr", cache.incr("n"), 6)
        cache.incr_version("n")
        want("incr_version", (cache.get("n"), cache.get("n", version=2)), (None, 6))
        want("delete_pattern", cache.delete_pattern("n", version=2), 1)
    session = SessionStore()
    session["user"] = name
    session.save()
    session.cycle_key()
    want("the session", SessionStore(session.session_key)["user"], name)
    session.flush()


def cachelib():
    from cachelib.redis import RedisCache

    cache = RedisCache(host, port)
    want("set_many", len(cache.set_many(many)), len(many))
    want("get_many", cache.get_many(*many), list(many.values()))
    cache.delete_many(*many)
    want("get_many of nothing", cache.get_many(*many), [None] * len(many))


def dogpile():
    from dogpile.cache import make_region
    from dogpile.cache.api import NO_VALUE

    region = make_region().configure("dogpile.cache.redis", arguments={"host": host, "port": port})
    region.set_multi(many)
    want("get_multi", region.get_multi(list(many)), list(many.values()))
    region.delete_multi(list(many))
    want("get_multi of nothing", region.get_multi(list(many)), [NO_VALUE] * len(many))


def dynaconf():
    from dynaconf import Dynaconf
    from dynaconf.loaders import redis_loader

    def settings():
        return Dynaconf(
            environments=True,
            envvar_prefix=name,
            redis_enabled_for_dynaconf=True,
            redis_for_dynaconf={"host": host, "port": port, "decode_responses": True},
        )

    first = settings()
    redis_loader.write(first, {f"key_{i}": i for i in range(100)}, rate=1.5, users=["ann", "bob"])
    second = settings()
    want("a setting", (second.KEY_99, second.RATE, second.USERS), (99, 1.5, ["ann", "bob"]))
    redis_loader.write(first, {"key_99": 100})
    want("a setting that is read anew", second.get_fresh("KEY_99"), 100)
    redis_loader.delete(first, "key_99")
    want("a deleted setting", (settings().get("KEY_99"), settings().KEY_98), (None, 98))
    redis_loader.delete(first)
    want("a setting after all were deleted", settings().get("KEY_98"), None)


{"django": django, "cachelib": cachelib, "dogpile": dogpile, "dynaconf": dynaconf}[mode]()
