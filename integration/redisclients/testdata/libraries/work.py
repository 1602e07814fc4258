"""What the scripts have in common. They work until their standard input ends, and print a line for each part of the work that is done."""
import subprocess
import sys
import threading
import time

PATIENCE = 180  # seconds for what must happen
BATCH = 2  # jobs
TAKEN = 30  # seconds, after which a job that has left its list is lost
STUCK = 15  # seconds, after which a worker that takes no job from its list is started again; then twice as long each time


def rounds():
    """Count until the standard input ends. Pause between rounds, since many programs share the machine."""
    told = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), told.set()), daemon=True).start()
    n = 0
    while not told.wait(0.02):
        yield n
        n += 1


def insist(call, *args):
    """Repeat a call until it succeeds, as programs do while their node is away."""
    ends = time.monotonic() + PATIENCE
    while True:
        try:
            return call(*args)
        except Exception:
            if time.monotonic() > ends:
                raise
            time.sleep(0.05)


def jobs(send, done, waits, restart):
    """Send jobs in batches, and wait until all are done. A job that has left its list, and is not done, is sent again. It was lost if the
    copy is done first."""
    moved, stuck = time.monotonic(), STUCK  # when a job was done, or the worker started
    for n in rounds():
        attempts = {i: [send(i)] for i in range(BATCH * n, BATCH * (n + 1))}
        waited = dict.fromkeys(attempts, time.monotonic())
        while attempts:
            for i, sent in list(attempts.items()):
                first = next((k for k, job in enumerate(sent) if insist(done, i, job)), None)
                if first is not None:
                    print("lost\n" * first + "done", flush=True)
                    del attempts[i]
                    moved, stuck = time.monotonic(), STUCK
                elif insist(waits):
                    waited[i] = time.monotonic()
                    if time.monotonic() > moved + stuck:
                        print("the worker takes no jobs", file=sys.stderr, flush=True)
                        restart()
                        moved, stuck = time.monotonic(), 2 * stuck
                elif time.monotonic() > waited[i] + TAKEN:
                    sent.append(send(i))
                    waited[i] = time.monotonic()
            time.sleep(0.05)


def check(i, square):
    """End if the result of a job is wrong."""
    if square != i * i:
        sys.exit(f"the square of {i} is {square}")
    return True


def keep_running(*command):
    """Start a worker again whenever it ends, as systemd does. Return a function that ends it. The test ends the last one."""
    worker = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=sys.stderr)

    def run():
        nonlocal worker
        while True:
            worker.wait()
            worker = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=sys.stderr)
    threading.Thread(target=run, daemon=True).start()
    return lambda: worker.kill()


def step(name):
    """Announce an action of an operator, and wait until the test lets it begin."""
    print(name, flush=True)
    sys.stdin.readline()


def expect(got, want):
    """Fail unless these are the wanted jobs, in any order."""
    assert sorted(got) == sorted(want), f"got {len(got)} jobs, {len(set(got))} different ones; want {len(want)}"
