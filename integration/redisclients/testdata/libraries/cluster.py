"""A client of the cluster port, see clusterport_test.go."""
import os
import sys
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

from work import rounds

addresses = [address.split(":") for address in os.environ["ADDRESS"].split(",")]
client = RedisCluster(
    startup_nodes=[ClusterNode(host, int(port)) for host, port in addresses],
    password=os.environ["LOGIN_PASSWORD"], ssl=True, ssl_ca_certs=os.environ["LOGIN_CA"],
)
keys = [f"redis-py:{k}" for k in range(12)]


def add(member):
    pipeline = client.pipeline()
    for key in keys[2:]:
        pipeline.sadd(key, member)
    pipeline.execute()
    client.sadd(keys[0], member)
    client.eval("return redis.call('sadd', KEYS[1], ARGV[1])", 1, keys[1], member)
    return [client.scard(key) for key in keys]


done = 0
for _ in rounds():
    time.sleep(0.05)
    try:
        sizes = add(done)
    except (RedisError, RedisClusterException) as error:
        print(repr(error), file=sys.stderr, flush=True)
        print("redis-py batches error", repr(error), flush=True)
        continue
    done += 1
    if set(sizes) != {done}:
        sys.exit(f"the sets have {sizes} members, want {done}")
    print("redis-py batches done", flush=True)
