"""Hosts the Python clients of TestRecovery that need no worker."""
import asyncio
import importlib
import os
import sys
import traceback

from recovery import CLIENTS

MODULES = {"sync": "recovery_sync", "asyncio": "recovery_asyncio", "glide": "recovery_glide", "django": "recovery_django"}


async def main():
    modules = [importlib.import_module(MODULES[name.removeprefix("redis-py-").split("-")[0]]) for name in CLIENTS]
    clients = [module.run(name) for module, name in zip(modules, CLIENTS, strict=True)]
    try:
        await asyncio.gather(asyncio.to_thread(exit_at_end_of_input), *clients)
    except Exception:
        traceback.print_exc()
        os._exit(1)


def exit_at_end_of_input():
    sys.stdin.read()
    os._exit(0)  # calls may be blocked


asyncio.run(main())
