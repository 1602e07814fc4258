"""RQ squares numbers."""
import operator
import os
import sys

import redis
import rq

import work

url = f"redis://{os.environ['ADDRESS']}/2"


def main():
    queue = rq.Queue(connection=redis.Redis.from_url(url))
    restart = work.keep_running(sys.executable, "-m", "rq.cli", "worker", "--url", url)
    work.jobs(
        # Without retries, a job fails if the connection breaks while its result is stored.
        send=lambda i: work.insist(lambda: queue.enqueue(operator.mul, i, i, retry=rq.Retry(max=10))),
        done=lambda i, job: job.is_finished and work.check(i, job.return_value()),
        waits=lambda: queue.count > 0,
        restart=restart,
    )


if __name__ == "__main__":
    main()
