"""A writer that knows only Sentinels, see sentinel_test.go."""
import os
import time

from redis.sentinel import Sentinel

from work import insist, rounds

addresses = [address.split(":") for address in os.environ["ADDRESS"].split(",")]
sentinel = Sentinel([(host, int(port)) for host, port in addresses])
master = sentinel.master_for("mymaster")
for i in rounds():
    insist(master.sadd, f"redis-py:{i % 8}", i)
    print("done", flush=True)
    time.sleep(0.02)
