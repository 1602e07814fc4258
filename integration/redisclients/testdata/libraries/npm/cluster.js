// ioredis at the cluster ports, see recovery_test.go.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "ioredis";
import { quiet } from "./work.js";

const { ADDRESS, CLIENTS, LOGIN_CA, LOGIN_PASSWORD: password } = process.env;
const tls = { ca: readFileSync(LOGIN_CA) };
const clusterOptions = {
  shardedSubscribers: true,
  slotsRefreshInterval: 5000,
  slotsRefreshTimeout: 5000,
  redisOptions: { password, tls, socketTimeout: 5000 },
};
const options = {
  "ioredis": { ...clusterOptions, enableAutoPipelining: true },
  "ioredis-defaults": { shardedSubscribers: true, redisOptions: { password, tls } },
};

// While its slot map changes, ioredis can refuse an automatic pipeline of its own. It then sends none of those commands.
async function pipelined(client, command, ...args) {
  try {
    return await client[command](...args);
  } catch (error) {
    if (!error.message.includes("same slots allocation group")) throw error;
    console.error(error.message);
    const [[failure, reply]] = await client.pipeline()[command](...args).exec(); // alone, so it needs no group
    if (failure) throw failure;
    return reply;
  }
}

// The sizes of the sets show a lost write or an old read.
async function writeBatch(name, client, n) {
  const keys = Array.from({ length: 12 }, (_, k) => `${name}:batch:${k}`);
  await Promise.all(keys.slice(2).map((key) => pipelined(client, "sadd", key, n)));
  await client.multi().sadd(keys[0], n).exec();
  await pipelined(client, "eval", "return redis.call('sadd', KEYS[1], ARGV[1])", 1, keys[1], n);
  for (const key of keys) {
    const size = await pipelined(client, "scard", key);
    if (size !== n + 1) console.log(`${name} batches wrong size ${size} of ${key}, want ${n + 1}`);
  }
}

async function repeat(name, activity, round) {
  for (let n = 0; ; await sleep(100)) {
    try {
      await round(n);
      console.log(name, activity, "done");
      n++;
    } catch (error) {
      console.log(name, activity, "error", error.message);
    }
  }
}

process.stdin.on("end", () => process.exit());
for (const name of CLIENTS.split(",")) {
  const client = quiet(new Cluster(ADDRESS.split(","), options[name]));
  await new Promise((resolve) => client.once("ready", resolve));
  client.on("message", (channel, number) => console.log(name, "messages done", channel, number));
  client.on("smessage", (channel, number) => console.log(name, "shard-messages done", channel, number));
  await client.subscribe("news");
  for (let k = 0; k < 4; k++) await client.ssubscribe(`news:${k}`);
  repeat(name, "writes", (n) => pipelined(client, "rpush", `${name}:${n % 8}`, n));
  repeat(name, "batches", (n) => writeBatch(name, client, n));
}
