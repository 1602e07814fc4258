"""An operator of RQ, see operators_test.go."""
import logging
import os

import redis
import rq
from rq.scheduler import RQScheduler

from work import expect, step

IDS = sorted(f"job-{i}" for i in range(int(os.environ["JOBS"])))
client = redis.Redis.from_url(f"redis://{os.environ['ADDRESS']}")
queue = rq.Queue(connection=client)


def add():
    queue.enqueue_many([queue.prepare_data(abs, (1,), job_id=name) for name in IDS])
    expect(queue.job_ids, IDS)


def move_to(registry):
    """Move all jobs from the queue into a registry, with a time that has passed."""
    client.pipeline().delete(queue.key).zadd(registry.key, dict.fromkeys(IDS, 1)).execute()


def main():
    logging.disable(logging.WARNING)  # each line of output counts as a step
    step("bulk add")
    add()

    move_to(queue.scheduled_job_registry)
    scheduler = RQScheduler([queue], connection=client)
    scheduler.acquire_locks()
    step("all are due")
    while queue.scheduled_job_registry.count:
        scheduler.enqueue_scheduled_jobs()
    expect(queue.job_ids, IDS)

    move_to(queue.started_job_registry)
    with client.pipeline() as pipeline:
        for name in IDS:
            pipeline.hset(f"rq:job:{name}", "status", "started")
        pipeline.execute()
    step("all are stalled")
    queue.started_job_registry.cleanup()
    expect(queue.started_job_registry.get_job_ids(), [])
    expect(queue.failed_job_registry.get_job_ids(), IDS)

    step("retry all")
    for name in IDS:  # as "rq requeue --all" does
        queue.failed_job_registry.requeue(name)
    expect(queue.failed_job_registry.get_job_ids(), [])
    expect(queue.job_ids, IDS)

    step("drain")
    queue.empty()
    expect(queue.job_ids + client.keys("rq:job:*"), [])

    move_to(queue.finished_job_registry)
    step("clean")
    rq.registry.clean_registries(queue)
    expect(client.zrange(queue.finished_job_registry.key, 0, -1), [])

    add()
    step("delete the queue")
    queue.delete()
    expect(client.keys("rq:queue*") + client.keys("rq:job:*"), [])


if __name__ == "__main__":
    main()
