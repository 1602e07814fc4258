"""redis-py with asyncio."""
import asyncio

from redis.asyncio import Sentinel
from redis.asyncio.cluster import ClusterNode, RedisCluster
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

import recovery
from recovery import HOLD, LEASE, SETS, SHARD_CHANNELS, WITH_SENTINEL, addresses, details_of, microseconds, repeat_async, within_lease
from sentinel import sentinel_kwargs, tls


def connect(name, replicas=False):
    if not WITH_SENTINEL:
        return RedisCluster(startup_nodes=[ClusterNode(*address) for address in addresses], **recovery.cluster_options(replicas))
    if name.endswith("-defaults"):
        return recovery.through(Sentinel(addresses, sentinel_kwargs=tls), replicas)
    sentinel = Sentinel(addresses, sentinel_kwargs=sentinel_kwargs | {"retry": Retry(NoBackoff(), 0)})
    return recovery.through(sentinel, replicas, socket_timeout=0.5)


async def run(name):
    client = await connect(name)
    reader = await connect(name, replicas=True)
    news = client.pubsub()
    shards = client.pubsub()

    async def write(n):
        await client.rpush(f"{name}:{n % SETS}", n)
        return ()

    async def read(n):
        key = f"{name}:read:{n % SETS}"
        await client.sadd(key, n)
        return n // SETS + 1, await reader.scard(key)

    async def hold_lock(_):
        lock = client.lock(f"{name}:lock", timeout=LEASE, blocking=False)
        asked = microseconds()
        if not await lock.acquire():
            return None
        acquired = microseconds()
        await asyncio.sleep(HOLD)
        details = within_lease(asked, acquired)
        if details:
            await lock.release()
        return details

    async def receive(_):
        if not news.subscribed:
            await news.subscribe("news")
        return details_of(await news.get_message(timeout=1))

    async def receive_from_shards(_):
        return details_of(await shards.get_sharded_message(timeout=0.01))

    steps = ("writes", write), ("reads", read), ("locks", hold_lock), ("locks", hold_lock)
    loops = [repeat_async(name, activity, step) for activity, step in steps]
    loops.append(repeat_async(name, "messages", receive, pause=0))
    if not WITH_SENTINEL:
        await shards.ssubscribe(*SHARD_CHANNELS)
        loops.append(repeat_async(name, "shard-messages", receive_from_shards, pause=0))
    await asyncio.gather(*loops)
