"""RQ, which has no support for Redis Cluster."""
import sys

import rq
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redis.sentinel import SentinelManagedSSLConnection

from recovery import connect
from recovery_jobs import mark, name, send_jobs


class FollowingConnection(SentinelManagedSSLConnection):
    """Asks the Sentinels again before a retry."""

    def send_packed_command(self, *args, **kwargs):
        self.connect()
        super().send_packed_command(*args, **kwargs)


options = {"connection_class": FollowingConnection, "retry": Retry(ConstantBackoff(0.2), 300)}
client = connect(name, **options)
queue = rq.Queue(name, connection=client)

if sys.argv[1:] == ["worker"]:
    rq.Worker([queue], connection=client).work(logging_level="WARNING")
else:
    send_jobs(
        [__file__, "worker"],
        send=lambda n: queue.enqueue(mark, n, retry=rq.Retry(max=10)),
        is_kept=lambda job: client.exists(job.key),
    )
