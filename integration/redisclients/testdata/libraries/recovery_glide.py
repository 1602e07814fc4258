"""valkey-glide, which has no support for Sentinel."""
import asyncio
import os
import pathlib

import glide

from recovery import SETS, SHARD_CHANNELS, addresses, password, repeat_async, report

glide.Logger.set_logger_config(glide.LogLevel.OFF)  # it logs to the standard output


async def connect(zone=None, **options):
    """Return a client with the documented options, or without a zone on its defaults."""
    nodes = [glide.NodeAddress(*address) for address in addresses]
    tls = glide.TlsAdvancedConfiguration(root_pem_cacerts=pathlib.Path(os.environ["LOGIN_CA"]).read_bytes())
    if zone:
        options |= {
            "request_timeout": 5000,
            "periodic_checks": glide.PeriodicChecksManualInterval(2),
            "read_from": glide.ReadFrom.AZ_AFFINITY_REPLICAS_AND_PRIMARY,
            "client_az": zone,
        }
    return await glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(
        nodes, use_tls=True, credentials=glide.ServerCredentials(password),
        advanced_config=glide.AdvancedGlideClusterClientConfiguration(tls_config=tls), **options,
    ))


def subscriptions(name):
    def receive(message, _):
        report(name, "messages" if message.channel == b"news" else "shard-messages", "done", message.channel, message.message)

    kinds = glide.GlideClusterClientConfiguration.PubSubChannelModes
    return glide.GlideClusterClientConfiguration.PubSubSubscriptions({kinds.Exact: {"news"}, kinds.Sharded: set(SHARD_CHANNELS)}, receive, None)


async def run(name):
    client = await connect(None if name.endswith("-defaults") else "n2", pubsub_subscriptions=subscriptions(name))

    async def write(n):
        await client.rpush(f"{name}:{n % SETS}", [str(n)])
        return ()

    async def read(n):
        key = f"{name}:read:{n % SETS}"
        await client.sadd(key, [str(n)])
        return n // SETS + 1, await client.scard(key)

    await asyncio.gather(repeat_async(name, "writes", write), repeat_async(name, "reads", read))
