"""redis-py with threads."""
import time

from recovery import HOLD, LEASE, SETS, SHARD_CHANNELS, connect, details_of, microseconds, repeat, within_lease
from work import insist


async def run(name):
    client = connect(name)
    reader = connect(name, replicas=True)

    def write(n):
        client.rpush(f"{name}:{n % SETS}", n)
        return ()

    def write_batch(n):
        keys = [f"{name}:batch:{k}" for k in range(12)]
        pipeline = client.pipeline()
        for key in keys[2:]:
            pipeline.sadd(key, n)
        pipeline.execute()
        client.sadd(keys[0], n)
        client.eval("return redis.call('sadd', KEYS[1], ARGV[1])", 1, keys[1], n)
        sizes = [client.scard(key) for key in keys]
        assert set(sizes) == {n + 1}, f"the sets have {sizes} members, want {n + 1}"
        return ()

    def read(n):
        key = f"{name}:read:{n % SETS}"
        client.sadd(key, n)
        return n // SETS + 1, reader.scard(key)

    def hold_lock(_):
        lock = client.lock(f"{name}:lock", timeout=LEASE, blocking=False)
        asked = microseconds()
        if not lock.acquire():
            return None
        acquired = microseconds()
        time.sleep(HOLD)
        details = within_lease(asked, acquired)
        if details:
            lock.release()
        return details

    for activity, step in ("writes", write), ("batches", write_batch), ("reads", read), ("locks", hold_lock), ("locks", hold_lock):
        repeat(name, activity, step)
    news = client.pubsub()
    insist(news.subscribe, "news")
    repeat(name, "messages", lambda _: details_of(news.get_message(timeout=1)), pause=0)
    if name.endswith("-shards"):
        shards = client.pubsub()
        shards.ssubscribe(*SHARD_CHANNELS)
        repeat(name, "shard-messages", lambda _: details_of(shards.get_sharded_message()), pause=0)
