"""A writer that knows only Sentinels, see sentinel_test.go. docs/clients.md shows its options."""
import os

from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

from work import insist, rounds

addresses = [address.split(":") for address in os.environ["ADDRESS"].split(",")]
sentinels = [(host, int(port)) for host, port in addresses]
username = os.environ.get("LOGIN_USER")
password = os.environ.get("LOGIN_PASSWORD")
tls = {"ssl": True, "ssl_ca_certs": os.environ["LOGIN_CA"]} if "LOGIN_CA" in os.environ else {}

sentinel_kwargs = {"socket_timeout": 0.5, "retry": Retry(NoBackoff(), 0), **tls}
sentinel = Sentinel(sentinels, sentinel_kwargs=sentinel_kwargs)
client = sentinel.master_for("mymaster", socket_timeout=0.5, username=username, password=password, **tls)

if __name__ == "__main__":
    for i in rounds():
        insist(client.rpush, f"redis-py:{i % 8}", i)
        print("done", flush=True)
