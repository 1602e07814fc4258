"""Celery, whose transport has no support for Redis Cluster."""
from celery_sentinel import app
from recovery import database
from recovery_jobs import mark, name, results, send_jobs
from sentinel import tls

app.conf.broker_url = ";".join(f"{url}/{database}" for url in app.conf.broker_url.split(";"))
app.conf.task_default_queue = name
flags = ["--without-mingle", "--without-gossip", "--without-heartbeat"]
if name.endswith("-defaults"):
    app.conf.broker_transport_options = {"master_name": "mymaster", "sentinel_kwargs": tls}
    flags = []
task = app.task(mark, name="add to the set")


def is_kept(job):
    queued, reserved = results.pipeline().lrange(name, 0, -1).hvals("unacked").execute()
    return any(job.id.encode() in message for message in queued + reserved)


if __name__ == "__main__":
    send_jobs(["-m", "celery", "-A", "recovery_celery", "worker", "--hostname", name, "--concurrency", "1", *flags], task.delay, is_kept)
