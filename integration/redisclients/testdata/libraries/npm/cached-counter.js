// node-redis counts by GET and SET, with its client-side cache. Each GET must see the SET before it. The arguments are the nodes' ports.
import assert from "node:assert/strict";
import { createClient } from "redis";

const target = 300;

async function count(port) {
  const client = await createClient({ url: `redis://127.0.0.1:${port}`, RESP: 3, clientSideCache: { maxEntries: 10 } }).connect();
  const key = `cached-counter:${port}`;
  for (let i = 0; i < target; i++) {
    await client.get(key); // so that the cache can answer the next one
    await client.set(key, Number(await client.get(key)) + 1);
  }
  assert.equal(await client.get(key), String(target));
  assert.ok(client.clientSideCache.stats().hitCount > 0, "the cache has answered no GET");
  client.destroy();
}

await Promise.all(process.argv.slice(2).map(count));
