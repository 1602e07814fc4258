"""Celery runs jobs through Sentinel, see month_test.go. Nobody restarts its worker. Each job sets one bit."""
import os
import socket
import ssl
import subprocess
import sys
import time

import celery

import work
from sentinel import client, password, sentinel_kwargs, sentinels, username

BACKLOG = 50  # jobs that may be unfinished
ca_file = os.environ["LOGIN_CA"]

app = celery.Celery("celery_sentinel")
app.conf.broker_url = ";".join(f"sentinel://{username}:{password}@{host}:{port}" for host, port in sentinels)
app.conf.broker_use_ssl = {"ssl_ca_certs": ca_file, "ssl_cert_reqs": ssl.CERT_REQUIRED}
app.conf.broker_transport_options = {
    "master_name": "mymaster",
    "sentinel_kwargs": sentinel_kwargs,
    "socket_timeout": 2,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 1, socket.TCP_USER_TIMEOUT: 5000},
}
app.conf.broker_transport_options |= {"visibility_timeout": 5, "unacked_mutex_expire": 5}


@app.task(name="mark")
def mark(n):
    work.insist(client.setbit, "celery:done", n, 1)


def restore_unacknowledged():
    """Requeue the jobs that were reserved when a connection broke. The worker does that too, but only every 100 s."""
    with app.connection() as connection:
        connection.default_channel.qos.restore_visible(interval=1)


def count_done(worker):
    if worker.poll() is not None:
        sys.exit(f"the worker has exited with {worker.returncode}")
    return work.insist(client.bitcount, "celery:done")


def main():
    command = [sys.executable, "-m", "celery", "-A", "celery_sentinel", "worker", "--concurrency", "1"]
    without = ["--without-mingle", "--without-gossip", "--without-heartbeat"]
    worker = subprocess.Popen(command + without, stdin=subprocess.DEVNULL, stdout=sys.stderr)
    sent = 0
    reported = 0
    for _ in work.rounds():
        done = count_done(worker)
        print("done\n" * (done - reported), end="", flush=True)
        reported = done
        if sent - done < BACKLOG:
            work.insist(mark.delay, sent)
            sent += 1
        time.sleep(0.1)

    deadline = time.monotonic() + work.PATIENCE
    while count_done(worker) < sent:
        if time.monotonic() > deadline:
            sys.exit(f"job {client.bitpos('celery:done', 0)} of {sent} is lost")
        work.insist(restore_unacknowledged)
        time.sleep(0.5)


if __name__ == "__main__":
    main()
