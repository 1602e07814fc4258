// One connection of ioredis, which all callers of a program share. Arguments: port, load, seconds. Prints the commands
// per second. A transaction counts as one.
import Redis from "ioredis";

const [port, load, seconds] = process.argv.slice(2);
const redis = new Redis(Number(port), "127.0.0.1");
const warmup = 1000; // ms
const value = "v".repeat(32);
const anyKey = () => `key:${Math.floor(Math.random() * 10_000)}`;

let done = 0;

// Each call sends commands, and returns their number once they are answered.
const loads = {
  "64 callers, 10 % writes": async () => {
    await (Math.random() < 0.1 ? redis.set(anyKey(), value) : redis.get(anyKey()));
    return 1;
  },
  "64 callers, MULTI": async () => {
    const key = `count:${anyKey()}`;
    await execute(redis.multi().incr(key).expire(key, 60));
    return 1;
  },
  "64 callers, PUBLISH": async () => {
    await redis.publish("news", value);
    return 1;
  },
  "64 callers, SET with MGET": async () => {
    await (Math.random() < 0.5 ? redis.set(anyKey(), value) : redis.mget(anyKey(), anyKey(), anyKey()));
    return 1;
  },
  "1,000 INCR of one key": () => pipeline(1000, (all) => all.incr("counter")),
  "300 pairs of SET and GET": () => pipeline(300, (all) => {
    const key = anyKey();
    all.set(key, value).get(key);
  }),
};

function pipeline(n, add) {
  const all = redis.pipeline();
  for (let i = 0; i < n; i++) add(all);
  return execute(all);
}

async function execute(all) {
  const answers = await all.exec();
  for (const [error] of answers) if (error) throw error;
  return answers.length;
}

const begin = performance.now() + warmup;
const end = begin + 1000 * Number(seconds);
setTimeout(() => { done = 0; }, warmup);
await Promise.all(Array.from({ length: load.startsWith("64 callers") ? 64 : 1 }, async () => {
  while (performance.now() < end) {
    const answered = await loads[load]();
    done += answered; // not before the await: others count meanwhile
  }
}));
const took = (performance.now() - begin) / 1000;
console.log(JSON.stringify({ ops_per_s: done / took }));
redis.disconnect();
