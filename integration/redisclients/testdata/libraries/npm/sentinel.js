// A writer that knows only Sentinels, see sentinel_test.go. The argument names its library.
import { setTimeout as sleep } from "node:timers/promises";
import { ioredisOptions, nodeRedisOptions } from "./sentinel-options.js";
import { insist, quiet } from "./work.js";

const library = process.argv[2];

async function connect() {
  if (library === "ioredis") {
    const { Redis } = await import("ioredis");
    // It can miss a failover while it is not subscribed at a Sentinel.
    const client = quiet(new Redis({ ...ioredisOptions, socketTimeout: 15000 }));
    return (key, member) => client.rpush(key, member);
  }
  const { createSentinel } = await import("redis");
  const client = await quiet(createSentinel(nodeRedisOptions)).connect();
  return (key, member) => client.rPush(key, member);
}

const add = await connect();
for (let i = 0; !process.stdin.readableEnded; i++) {
  await insist(() => add(`${library}:${i % 8}`, String(i)));
  console.log("done");
  await sleep(20);
}
process.exit();
