"""Django's own cache backend, which has no support for Redis Cluster."""
import redis
from django.conf import settings
from django.core.cache import caches

from recovery import addresses, database, repeat
from sentinel import password, sentinel, tls, username

cache_settings = {
    "BACKEND": "django.core.cache.backends.redis.RedisCache",
    "LOCATION": f"redis://{username}:{password}@mymaster/{database}",
    "OPTIONS": {
        "pool_class": "redis.sentinel.SentinelConnectionPool",
        "service_name": "mymaster", "sentinel_manager": sentinel, "socket_timeout": 0.5, **tls,
    },
}
default_options = cache_settings["OPTIONS"] | {"sentinel_manager": redis.Sentinel(addresses, sentinel_kwargs=tls)}
del default_options["socket_timeout"]
settings.configure(CACHES={"django": cache_settings, "django-defaults": cache_settings | {"OPTIONS": default_options}})


async def run(name):
    def use_cache(n):
        cache = caches[name]
        cache.set_many({f"{name}:page:{n}": [n], f"{name}:other:{n}": n}, timeout=3600)
        assert not cache.add(f"{name}:page:{n}", "again"), f"page {n} was added twice"
        pages = {f"{name}:page:{i}": [i] for i in range(max(0, n - 20), n + 1)}
        assert cache.get_many(pages) == pages, f"a page up to {n} is lost"
        return ()

    repeat(name, "cache", use_cache)
