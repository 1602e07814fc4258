"""RQ squares numbers."""
import operator
import os
import sys

import redis
import rq
from redis.backoff import ConstantBackoff
from redis.retry import Retry

import work

client = redis.Redis.from_url(f"redis://{os.environ['ADDRESS']}/2", retry=Retry(ConstantBackoff(0.2), 300))


def main():
    queue = rq.Queue(connection=client)
    work.keep_running(sys.executable, __file__, "worker")
    work.jobs(
        # Without retries, a job fails if the connection breaks while its result is stored.
        send=lambda i: work.insist(lambda: queue.enqueue(operator.mul, i, i, retry=rq.Retry(max=10))),
        done=lambda i, job: job.is_finished and work.check(i, job.return_value()),
        waits=lambda: queue.count > 0,
        restart=lambda: None,  # its worker never hangs, and a kill would delay its job for minutes
    )


if sys.argv[1:] == ["worker"]:
    # With two queues it pops, and Ringraft must bring back a job whose reply is lost. With one, RQ does that, minutes later.
    rq.Worker(["default", "unused"], connection=client).work()
else:
    main()
