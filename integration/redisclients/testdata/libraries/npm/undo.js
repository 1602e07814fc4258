// It adds so many waiting, prioritized and delayed jobs, flushes them, starts a worker, and runs the command that brings them back.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";
import { address } from "./work.js";

const [count, program, ...args] = process.argv.slice(2);
const options = { connection: address };
const queue = new Queue("mails", options);
const kinds = [{}, { priority: 3 }, { delay: 200 }];
const missing = new Set(Array(Number(count)).keys());
await queue.addBulk([...missing].map((number) => ({ name: "mail", data: { number }, opts: kinds[number % kinds.length] })));

await new Redis(address).flushall();
assert.equal(await queue.count(), 0);

let allHaveRun;
const finished = new Promise((resolve) => { allHaveRun = resolve; });
const worker = new Worker("mails", async (job) => {
  missing.delete(job.data.number);
  if (missing.size === 0) allHaveRun();
}, { ...options, concurrency: 20 });
await worker.waitUntilReady();

setTimeout(() => assert.fail(`${missing.size} jobs have not run`), 180_000);
await promisify(execFile)(program, args);
await finished;
console.log(count, "jobs have run");
process.exit();
