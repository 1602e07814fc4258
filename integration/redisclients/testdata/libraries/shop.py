"""The cache frameworks of Python, see frameworks_test.go."""
import asyncio
import functools
import os
import sys
import threading

import cashews
import django
import redis
import redis.cache
from django.conf import settings
from django.core.cache import cache
from django.db import connection, models
from django.test.utils import CaptureQueriesContext

url = os.environ["REDIS_URL"]
row_ids = range(int(os.environ["ROWS"]))
settings.configure(
    INSTALLED_APPS=["cacheops"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url, "KEY_PREFIX": "django-redis"}},
    CACHEOPS_REDIS=url,
    CACHEOPS_PREFIX=lambda query: "cacheops:",
    CACHEOPS={"cacheops.*": {"ops": "all", "timeout": 3600}},
)
django.setup()


class Shop:
    """Has its rows in memory. A subclass caches their pages."""

    def __init__(self):
        self.rows = dict.fromkeys(row_ids, 0)
        self.loads = 0

    def load(self, row):
        self.loads += 1
        return self.rows[row]

    def read(self, row):
        before = self.loads
        version = self.page(row)
        return f"{version} {'hit' if self.loads == before else 'miss'}"

    def change(self, row, version):
        self.rows[row] = version
        self.invalidate(row)

    def clear(self, version):
        self.rows = dict.fromkeys(row_ids, version)
        self.invalidate_all()


class DjangoRedis(Shop):
    def page(self, row):
        return cache.get_or_set(f"page:{row}", lambda: self.load(row), 3600)

    def invalidate(self, row):
        cache.delete(f"page:{row}")

    def invalidate_all(self):
        cache.delete_pattern("page:*")


class RedisPy(Shop):
    """A hit comes from the memory of the reader, and another client invalidates."""

    def __init__(self):
        super().__init__()
        self.reader = redis.Redis.from_url(url, protocol=3, cache_config=redis.cache.CacheConfig())
        self.writer = redis.Redis.from_url(url)

    def page(self, row):
        key = f"redis-py:{row}"
        if not any(key in entry.redis_keys for entry in self.reader.get_cache().collection):
            self.loads += 1
        version = self.reader.get(key)
        if version is None:
            version = self.load(row)
            self.writer.set(key, version, ex=3600)
        return int(version)

    def invalidate(self, row):
        self.writer.delete(f"redis-py:{row}")

    def invalidate_all(self):
        self.writer.delete(*(f"redis-py:{row}" for row in row_ids))


class Cashews(Shop):
    """Two instances with a client-side cache each."""

    def __init__(self):
        super().__init__()
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        self.reader, self.writer = cashews.Cache(), cashews.Cache()
        for instance in self.reader, self.writer:
            instance.setup(url, client_side=True, suppress=False, protocol=2)

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    def page(self, row):
        version = self.run(self.reader.get(f"page:{row}"))
        if version is None:
            version = self.load(row)
            self.run(self.writer.set(f"page:{row}", version, expire=3600, tags=["products"]))
        return version

    def invalidate(self, row):
        self.run(self.writer.delete(f"page:{row}"))

    def invalidate_all(self):
        self.run(self.writer.delete_tags("products"))


class Product(models.Model):
    version = models.IntegerField()
    listed = models.BooleanField(default=True)

    class Meta:
        app_label = "cacheops"  # pickle needs an installed app


class Cacheops:
    """Each page is a slice of one query, so all share a tag."""

    def __init__(self):
        with connection.schema_editor() as editor:
            editor.create_model(Product)
        Product.objects.bulk_create(Product(id=row, version=0) for row in row_ids)

    def read(self, row):
        with CaptureQueriesContext(connection) as queries:
            version = Product.objects.filter(listed=True).order_by("id")[row].version
        return f"{version} {'miss' if len(queries) else 'hit'}"

    def change(self, row, version):
        Product(id=row, version=version).save()

    def clear(self, version):
        Product.objects.all().invalidated_update(version=version)


@functools.cache
def shop_of(name):
    return {"django-redis": DjangoRedis, "cacheops": Cacheops, "cashews": Cashews, "redis-py": RedisPy}[name]()


for line in sys.stdin:
    name, request, *numbers = line.split()
    try:
        answer = getattr(shop_of(name), request)(*map(int, numbers)) or "done"
    except Exception as error:
        answer = f"error: {error!r}"
    print(answer, flush=True)
