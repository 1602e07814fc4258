// It follows the recipe in docs/reference/backups.md: programs add new jobs after a flush, and a second worker runs the old ones in another database.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";
import { address } from "./work.js";

const [countText, program, ...clusterFlags] = process.argv.slice(2);
const count = Number(countText);
const spareDatabase = 9;
const undo = (...flags) => promisify(execFile)(program, ["undo", "bull:mails:", "--to", "before-flush", ...flags, ...clusterFlags]);
setTimeout(() => assert.fail(`only ${runs.size} of ${2 * count + 1} jobs have run`), 180_000);

const queue = new Queue("mails", { connection: address });
const kinds = [{}, { priority: 3 }, { delay: 200 }];
const add = (age) => queue.addBulk(Array.from({ length: count }, (_, n) => ({ name: `${age} ${n}`, data: {}, opts: kinds[n % kinds.length] })));

const runs = new Map();
const work = (connection, options) => new Worker("mails", async (job) => {
  runs.set(job.name, (runs.get(job.name) ?? 0) + 1);
}, { connection, concurrency: 20, ...options });

// One old job is active at the flush, under the lock of its worker.
await queue.add("active", {}, { deduplication: { id: "once", ttl: 600_000 } });
const stuck = new Worker("mails", null, { connection: address });
assert.equal((await stuck.getNextJob("6f1c1a0e-3b9d-4c57-a3f2-0d5e8b7a9c41")).name, "active");
await stuck.close(true);
await add("old");
await new Redis(address).flushall();
await add("new"); // with the ids of the old ones

const { stderr: plan } = await undo("--dry-run");
assert.match(plan, /created again since the flush[^]*"bull:mails:wait"[^]*--into-db/);

work(address);
await undo("--into-db", String(spareDatabase), "--yes");
const spare = { ...address, db: spareDatabase };
const oldQueue = new Queue("mails", { connection: spare });
assert.equal(await oldQueue.getDeduplicationJobId("once"), "1");
assert.equal(await new Redis(spare).exists("bull:mails:1:lock"), 0);
work(spare, { stalledInterval: 500 });

const unfinished = (q) => q.getJobCountByTypes("waiting", "prioritized", "delayed", "active");
while (await unfinished(queue) + await unfinished(oldQueue) > 0) {
  await new Promise((resolve) => { setTimeout(resolve, 50); });
}
assert.equal(runs.size, 2 * count + 1);
assert.deepEqual(new Set(runs.values()), new Set([1]));
console.log(count, "old and new jobs have run once");
process.exit();
