// A client of the cluster port, see clusterport_test.go.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "ioredis";
import { quiet } from "./work.js";

const { ADDRESS, LOGIN_CA, LOGIN_PASSWORD: password } = process.env;
const client = quiet(new Cluster(ADDRESS.split(","), {
  enableAutoPipelining: true,
  slotsRefreshTimeout: 30_000, // for a busy machine
  redisOptions: { password, tls: { ca: readFileSync(LOGIN_CA) } },
}));
const keys = Array.from({ length: 12 }, (_, k) => `ioredis:${k}`);

// While its slot map changes, ioredis can refuse an automatic pipeline of its own. It then sends none of those commands.
async function pipelinedAdd(key, member) {
  try {
    return await client.sadd(key, member);
  } catch (error) {
    if (!error.message.includes("same slots allocation group")) throw error;
    const [[failure, added]] = await client.pipeline().sadd(key, member).exec(); // alone, so it needs no group
    if (failure) throw failure;
    return added;
  }
}

async function add(member) {
  await Promise.all(keys.slice(2).map((key) => pipelinedAdd(key, member)));
  await client.multi().sadd(keys[0], member).exec();
  await client.eval("return redis.call('sadd', KEYS[1], ARGV[1])", 1, keys[1], member);
  const sizes = [];
  for (const key of keys) sizes.push(await client.scard(key));
  return sizes;
}

let done = 0;
while (!process.stdin.readableEnded) {
  await sleep(50);
  const sizes = await add(done).catch(console.error);
  if (!sizes) {
    console.log("lost");
    continue;
  }
  done++;
  if (sizes.some((size) => size !== done)) throw new Error(`the sets have ${sizes} members, want ${done}`);
  console.log("done");
}
process.exit();
