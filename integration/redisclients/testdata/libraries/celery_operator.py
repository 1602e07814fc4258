"""An operator of Celery, see operators_test.go. Celery keeps no lists of failed or finished jobs, so there is nothing to retry or clean."""
import contextlib
import datetime
import json
import os
import subprocess
import sys
import time

import celery
import redis

from work import PATIENCE, expect, step

IDS = sorted(f"job-{i}" for i in range(int(os.environ["JOBS"])))
url = f"redis://{os.environ['ADDRESS']}"
app = celery.Celery("celery_operator", broker=url)
client = redis.Redis.from_url(url, decode_responses=True)


@app.task(name="note", bind=True)
def note(self):
    client.sadd("done", self.request.id)


def waiting(queue):
    return [json.loads(message)["headers"]["id"] for message in client.lrange(queue, 0, -1)]


def add(queue, hours=0):
    eta = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=hours)
    celery.group([note.s().set(task_id=name, queue=queue, eta=eta) for name in IDS]).apply_async()
    expect(waiting(queue), IDS)


def reach(count, key, want):
    """Wait for a count as long as it changes."""
    got, changed = count(key), time.monotonic()
    while got != want:
        assert time.monotonic() < changed + PATIENCE, f"{key} has {got} jobs, want {want}"
        time.sleep(0.05)
        if (now := count(key)) != got:
            got, changed = now, time.monotonic()


@contextlib.contextmanager
def worker(queue):
    """Run a worker, and kill it in the end."""
    flags = ["--pool=solo", "--prefetch-multiplier=0", "--without-mingle", "--without-gossip", "--without-heartbeat"]
    command = [sys.executable, "-m", "celery", "--quiet", "-A", "celery_operator", "worker", "--queues", queue, *flags]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=sys.stderr) as process:
        try:
            yield
        finally:
            process.kill()


def main():
    channel = app.connection(transport_options={"visibility_timeout": 0}).channel()

    step("bulk add")
    add("celery")
    client.copy("celery", "due")
    client.copy("celery", "old")

    step("drain")
    assert app.control.purge() == len(IDS)
    expect(waiting("celery"), [])

    old = app.amqp.queues["old"](channel)
    old.declare()
    expect(waiting("old"), IDS)
    step("delete the queue")
    old.delete()
    expect(waiting("old"), [])

    with worker("due"):
        reach(client.exists, "done", 1)
        step("all are due")
        reach(client.scard, "done", len(IDS))
        reach(client.hlen, "unacked", 0)

    # A worker holds jobs until they are due. So all stall if it dies.
    add("later", hours=1)
    with worker("later"):
        reach(client.hlen, "unacked", len(IDS))
    client.delete("unacked_mutex")  # the worker may have died with this lock
    step("all are stalled")
    channel.qos.restore_visible(num=len(IDS))
    expect(set(waiting("later")), IDS)  # a popped job may also come back by itself
    expect(client.hkeys("unacked"), [])


if __name__ == "__main__":
    main()
