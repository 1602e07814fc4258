"""valkey-glide sends STRLEN for 100 keys, from the zone in the argument. See TestGlideReadsInItsZone."""
import asyncio
import sys

from recovery_glide import connect


async def main():
    client = await connect(zone=sys.argv[1])
    for n in range(100):
        await client.set(f"key:{n}", "x" * n)
        assert await client.strlen(f"key:{n}") == n
    await client.close()


asyncio.run(main())
