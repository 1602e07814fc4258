// A writer that knows only Sentinels, see sentinel_test.go. The argument names its library.
import { setTimeout as sleep } from "node:timers/promises";
import { insist, quiet } from "./work.js";

const library = process.argv[2];
const sentinels = process.env.ADDRESS.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});

async function connect() {
  if (library === "ioredis") {
    const { Redis } = await import("ioredis");
    const client = quiet(new Redis({ name: "mymaster", sentinels }));
    return (key, member) => client.sadd(key, member);
  }
  const { createSentinel } = await import("redis");
  const client = await quiet(createSentinel({ name: "mymaster", sentinelRootNodes: sentinels })).connect();
  return (key, member) => client.sAdd(key, member);
}

const add = await connect();
for (let i = 0; !process.stdin.readableEnded; i++) {
  await insist(() => add(`${library}:${i % 8}`, String(i)));
  console.log("done");
  await sleep(20);
}
process.exit();
