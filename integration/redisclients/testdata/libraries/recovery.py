"""What the programs of TestRecovery have in common. recovery_audit_test.go describes their reports."""
import asyncio
import itertools
import os
import sys
import threading
import time

import redis
from redis.cluster import ClusterNode, LoadBalancingStrategy, RedisCluster

from sentinel import password, sentinel, sentinels as addresses, tls, username

CLIENTS = os.environ["CLIENTS"].split(",")
WITH_SENTINEL = os.environ["MODE"] == "sentinel"
SHARD_CHANNELS = [f"news:{k}" for k in range(4)]
SETS = 8
PAUSE = 0.1  # seconds between rounds
LEASE = 5  # seconds
HOLD = 0.05  # seconds
login = {"username": username, "password": password, **tls}
database = int(os.environ["LOGIN_DB"])


def connect(name, replicas=False, **options):
    """Return a client of redis-py. It has the documented options, unless the name ends in -defaults."""
    if not WITH_SENTINEL:
        return RedisCluster(startup_nodes=[ClusterNode(*address) for address in addresses], **cluster_options(replicas))
    if name.endswith("-defaults"):
        return through(redis.Sentinel(addresses, sentinel_kwargs=tls), replicas)
    return through(sentinel, replicas, socket_timeout=0.5, **options)


def through(manager, replicas, **options):
    find = manager.slave_for if replicas else manager.master_for
    return find("mymaster", db=database, **login, **options)


def cluster_options(replicas):
    return {"load_balancing_strategy": LoadBalancingStrategy.ROUND_ROBIN_REPLICAS if replicas else None, **login}


def report(*words):
    """Write a line in one piece, since several threads do so."""
    line = " ".join(word.decode() if isinstance(word, bytes) else str(word) for word in words)
    os.write(sys.stdout.fileno(), line.replace("\n", " ")[:500].encode() + b"\n")


def report_failure(name, activity, error):
    report(name, activity, "wrong" if isinstance(error, AssertionError) else "error", repr(error))


def repeat(name, activity, step, pause=PAUSE):
    """Call step(0), step(1)… in a thread. A step returns the details of its report. If it fails or returns None, it is repeated."""
    def run():
        for n in itertools.count():
            while not attempt(n):
                time.sleep(PAUSE)
            time.sleep(pause)

    def attempt(n):
        try:
            return report_step(name, activity, step(n))
        except Exception as error:
            report_failure(name, activity, error)
            return False

    threading.Thread(target=run, daemon=True).start()


async def repeat_async(name, activity, step, pause=PAUSE):
    async def attempt(n):
        try:
            return report_step(name, activity, await step(n))
        except Exception as error:
            report_failure(name, activity, error)
            return False

    for n in itertools.count():
        while not await attempt(n):
            await asyncio.sleep(PAUSE)
        await asyncio.sleep(pause)


def report_step(name, activity, details):
    if details is not None:
        report(name, activity, "done", *details)
    return details is not None


def microseconds():
    return time.monotonic_ns() // 1000


def within_lease(asked, acquired):
    """Return the details of a lock that is held until now, unless its lease may have ended."""
    now = microseconds()
    return (acquired, now) if now < asked + LEASE * 1_000_000 else None


def details_of(message):
    return (message["channel"], message["data"]) if message and message["type"] in ("message", "smessage") else None
