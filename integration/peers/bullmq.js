// BullMQ adds empty jobs, and one worker does them. Arguments: port, prefix of the keys, seconds. It prints a line of JSON after the
// warm-up, and one after the measurement. The queue is empty at both times.
import { once } from "node:events";
import { Queue, Worker } from "bullmq";

const [port, prefix, seconds] = process.argv.slice(2);
const warmup = 1; // s
const bulk = Array.from({ length: 100 }, () => ({ name: "empty", data: {} }));
const backlog = 2 * bulk.length; // jobs: enough to keep the worker busy while more are added

/** @param {Error} error */
function fail(error) {
  console.error(error);
  process.exit(1);
}

const options = { connection: { host: "127.0.0.1", port: Number(port) }, prefix };
// Completed jobs are removed, so that a long measurement does not fill the memory.
const queue = new Queue("jobs", { ...options, defaultJobOptions: { removeOnComplete: true } }).on("error", fail);
const worker = new Worker("jobs", async () => {}, { ...options, concurrency: 50 }).on("error", fail);
let open = 0;
worker.on("completed", () => open--);
worker.on("failed", (/** @type {unknown} */ _job, /** @type {Error} */ error) => fail(error));

/** @param {number} duration for how many seconds jobs are added */
async function run(duration) {
  const begin = performance.now();
  const elapsed = () => (performance.now() - begin) / 1000;
  let jobs = 0;
  while (elapsed() < duration) {
    jobs += bulk.length;
    open += bulk.length;
    await queue.addBulk(bulk);
    while (open > backlog) await once(worker, "completed");
  }
  while (open > 0) await once(worker, "completed");
  console.log(JSON.stringify({ jobs, seconds: elapsed() }));
}

await worker.waitUntilReady();
await run(warmup);
await run(Number(seconds));
await worker.close();
await queue.close();
