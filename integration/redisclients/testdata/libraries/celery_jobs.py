"""Celery squares numbers. Ringraft is the broker, and keeps the results in another database. The jobs also write them into a hash: Celery
marks a job as failed if the connection breaks while it stores the result, although the job is done."""
import os
import sys
import time

import celery
import celery.signals
import redis

import work

address = os.environ["ADDRESS"]
app = celery.Celery("celery_jobs", broker=f"redis://{address}/0", backend=f"redis://{address}/1")
# A job that a worker has registered, but not begun, returns after this time. The default is an hour.
app.conf.broker_transport_options = {"visibility_timeout": 10, "unacked_mutex_expire": 5}
client = redis.Redis.from_url(f"redis://{address}/0")


@app.task(name="square", bind=True)
def square(self, n):
    work.insist(client.hset, "squares", self.request.id, n * n)
    return n * n


@celery.signals.worker_ready.connect
def note_ready(**_):
    work.insist(client.set, "worker-ready", time.monotonic())


def restart_unless_starting(kill):
    """A worker that starts slowly does not hang. A kill could hit its first job, which Celery then loses, also with Redis."""
    ready = work.insist(client.get, "worker-ready")
    if ready is not None and time.monotonic() > float(ready) + work.STUCK:
        work.insist(client.delete, "worker-ready")
        kill()


def done(i, job):
    """Tell whether a job is done, and check the result if there is one."""
    found = client.hget("squares", job.id)
    return found is not None and work.check(i, int(found)) and (not job.successful() or work.check(i, job.result))


def main():
    # With these three, Celery 5 may take no more jobs after a lost connection, also from Redis.
    without = ["--without-mingle", "--without-gossip", "--without-heartbeat"]
    kill = work.keep_running(sys.executable, "-m", "celery", "-A", "celery_jobs", "worker", "--concurrency", "2", *without)
    work.jobs(
        send=lambda i: work.insist(square.delay, i),
        done=done,
        waits=lambda: client.exists("celery", "unacked") > 0,
        restart=lambda: restart_unless_starting(kill),
    )


if __name__ == "__main__":
    main()
