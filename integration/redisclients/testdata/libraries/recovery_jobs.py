"""The sender of jobs for one client of TestRecovery. Each job adds its number to a set. Nobody restarts the worker."""
import subprocess
import sys
import time

import work
from recovery import CLIENTS, connect, report

BACKLOG = 20  # unfinished jobs, above which the sender slows down
# It never stops. If the reply to a fetch is lost, Dramatiq holds those jobs until its worker restarts, as with Redis.
LONGEST_PAUSE = 2  # seconds
[name] = CLIENTS
results = connect("results")


def mark(n):
    work.insist(results.sadd, f"{name}:done", n)


def finished():
    return {int(n) for n in work.insist(results.smembers, f"{name}:done")}


def send_jobs(worker_arguments, send, is_kept):
    """In the end, each job must be done, or is_kept must find it in the library's keys."""
    worker = subprocess.Popen([sys.executable, *worker_arguments], stdin=subprocess.DEVNULL, stdout=sys.stderr)
    jobs = []
    done = set()
    sent = time.monotonic()
    for _ in work.rounds():
        if worker.poll() is not None:
            report(name, "jobs", "error", "the worker has exited with", worker.returncode)
        for n in finished() - done:
            done.add(n)
            report(name, "jobs", "done")
        if len(jobs) - len(done) < BACKLOG or time.monotonic() - sent > LONGEST_PAUSE:
            jobs.append(work.insist(send, len(jobs)))
            sent = time.monotonic()
        time.sleep(0.3)

    def check(n):
        assert n in finished() or is_kept(jobs[n]), f"job {n} is lost"

    for n in set(range(len(jobs))) - done:
        work.insist(check, n)  # a running job may be in neither place
