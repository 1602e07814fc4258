"""redis-py's own types: a lock that is held all the time, a lock for which threads compete, transactions, scripts and channels."""
import os
import threading

import redis

import work

client = redis.Redis.from_url(f"redis://{os.environ['ADDRESS']}/4", decode_responses=True)
add_both = client.register_script("return {redis.call('hset', KEYS[1], ARGV[1], 1), redis.call('sadd', KEYS[2], ARGV[1])}")


def count(until, counted):
    """Count under a lock, as long as the others do."""
    while not until.wait(0.02):
        lock = client.lock("counting", timeout=2 * work.PATIENCE, blocking_timeout=1)
        if not work.insist(lock.acquire):
            continue
        n = int(work.insist(client.get, "counter") or 0)
        work.insist(client.set, "counter", n + 1)
        counted.append(n + 1)
        try:
            lock.release()
        except redis.RedisError:
            pass  # if it was not released, it ends by itself


def hear(pubsub, message):
    """Publish until the message arrives: those that are published while the subscriber has no connection are lost."""
    def attempt():
        client.publish("news", message)
        return pubsub.get_message(timeout=1)
    while True:
        heard = work.insist(attempt)
        if heard and heard["type"] == "message" and heard["data"] == message:
            return


def main():
    held = client.lock("held", timeout=600)
    assert work.insist(held.acquire)
    pubsub = client.pubsub()
    work.insist(pubsub.subscribe, "news")
    until, counted = threading.Event(), []
    threads = [threading.Thread(target=count, args=(until, counted), daemon=True) for _ in range(2)]
    for thread in threads:
        thread.start()
    for n in work.rounds():
        assert work.insist(held.owned), "another client has the lock"
        assert not work.insist(client.lock("held", timeout=1, blocking=False).acquire), "a lock was taken twice"
        with client.pipeline(transaction=True) as pipe:
            work.insist(lambda: pipe.set("{both}a", n).set("{both}b", n).execute())
        assert work.insist(client.mget, "{both}a", "{both}b") == [str(n), str(n)]
        work.insist(lambda: add_both(keys=["names", "members"], args=[n]))
        assert work.insist(client.hlen, "names") == work.insist(client.scard, "members") == n + 1
        hear(pubsub, str(n))
        print("done", flush=True)
    until.set()
    for thread in threads:
        thread.join(work.PATIENCE)
    assert counted and sorted(counted) == list(range(1, len(counted) + 1)), "two threads had the lock at once"


if __name__ == "__main__":
    main()
