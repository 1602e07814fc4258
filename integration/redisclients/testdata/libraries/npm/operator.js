// An operator of BullMQ or Bull, see operators_test.go. Arguments: the library, and the prefix of its keys.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import Bull from "bull";
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";
import { address, insist, quiet, recovery, until } from "./work.js";

const [name, prefix] = process.argv.slice(2);
const jobs = Number(process.env.JOBS);
const concurrency = 50;
const stalls = { lockDuration: 10_000, stalledInterval: 1000, maxStalledCount: 100 };
const shortLock = 1000; // ms

// loud prints each kind of error once. Most come from a killed node, but the others tell why a queue has stopped.
const seen = new Set();
const loud = (client) => client.on("error", ({ message }) => {
  const kind = message.replace(/\d+/g, "");
  if (!seen.has(kind)) console.error(`${name}: ${message}`);
  seen.add(kind);
});

function bullmq() {
  const options = { connection: address, prefix };
  const queue = loud(new Queue("mails", options));
  return {
    queue,
    call: insist,
    worker: (handle) => loud(new Worker("mails", handle, { ...options, ...recovery, ...stalls, concurrency })),
    taker: () => loud(new Worker("mails", null, { ...options, lockDuration: shortLock })),
    take: (taker) => taker.getNextJob("token", { block: false }),
    clean: (limit) => queue.clean(0, limit, "completed"),
    drain: () => queue.drain(),
  };
}

function bull() {
  const open = (settings) => loud(new Bull("mails", { redis: address, prefix, settings }));
  const queue = open({});
  return {
    queue,
    call: (action) => action(),
    worker(handle) {
      const worker = open(stalls);
      worker.process("mail", concurrency, handle);
      return worker;
    },
    taker: () => open({ lockDuration: shortLock }),
    take: (taker) => taker.getNextJob(),
    clean: (limit) => queue.clean(0, "completed", limit),
    drain: () => queue.empty(),
  };
}

const library = { bullmq, bull }[name]();
const { queue, call } = library;
const redis = quiet(new Redis(address));
const countKeys = async (pattern) => (await call(() => redis.keys(`${prefix}:mails:${pattern}`))).length;

async function step(what) {
  console.log(what);
  await once(process.stdin, "data");
}

// With ids of their own, jobs that are added again after a lost reply are the same ones.
function add(opts) {
  return call(() => queue.addBulk(Array.from({ length: jobs }, (_, mail) => ({ name: "mail", data: { mail }, opts: { ...opts, jobId: `mail-${mail}` } }))));
}

const counts = async () => Object.fromEntries(Object.entries(await call(() => queue.getJobCounts())).filter(([, count]) => count > 0));

// reach waits until the queue has these jobs, and no others. It waits as long as the counts change.
async function reach(want) {
  for (let got = await counts(); !isDeepStrictEqual(got, want);) {
    const before = got;
    await until(`${JSON.stringify(got)} becomes ${JSON.stringify(want)}`, async () => {
      await sleep(100);
      got = await counts();
      return !isDeepStrictEqual(got, before);
    });
  }
}

// work runs a worker until all jobs have the state.
async function work(state) {
  const handled = new Set();
  const worker = library.worker(async ({ data }) => {
    handled.add(data.mail);
    if (state === "failed") throw new Error("this attempt fails");
  });
  await reach({ [state]: jobs });
  assert.equal(handled.size, jobs);
  await worker.close();
}

await step("bulk add");
await add({ delay: 1 });
await reach({ delayed: jobs });

await step("all are due, and fail");
await work("failed");

await step("retry all");
await call(() => queue.retryJobs({ count: jobs }));
await reach({ waiting: jobs });

const taker = library.taker();
await Promise.all(Array.from({ length: concurrency }, async (_, first) => {
  for (let job = first; job < jobs; job += concurrency) await call(() => library.take(taker));
}));
await reach({ active: jobs });
await taker.close();
await sleep(shortLock);
await step("all are stalled");
await work("completed");

await step("clean");
await call(() => library.clean(jobs));
await reach({});
assert.equal(await countKeys("mail-*"), 0);

await add();
await reach({ waiting: jobs });
await step("drain");
await call(library.drain);
await reach({});
assert.equal(await countKeys("mail-*"), 0);

await add();
await reach({ waiting: jobs });
await step("delete the queue");
await call(() => queue.obliterate({ count: jobs }));
await reach({});
assert.equal(await countKeys("mail-*"), 0);
process.exit();
