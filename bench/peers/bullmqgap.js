// BullMQ does one job after the other at each node, in one queue whose keys span groups. Arguments: a port that is not used, and the
// ports of all nodes as a list. It prints a line when jobs flow. Then it prints the longest time without a completed job, in ms.
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const ignore = () => {}; // errors at the node that is killed
let last = 0;
let longest = 0;
function progress() {
  longest = Math.max(longest, performance.now() - last);
  last = performance.now();
}

for (const port of process.argv[3].split(",")) {
  const options = { connection: { host: "127.0.0.1", port: Number(port) } };
  const name = `jobs${process.pid}`;
  const queue = new Queue(name, options).on("error", ignore);
  const add = () => queue.add("empty", {}, { removeOnComplete: true }).catch(ignore);
  new Worker(name, add, options).on("error", ignore).on("completed", progress);
  await add();
  await add();
}
await sleep(1000);
longest = 0;
console.log(0);
await sleep(2000);
progress();
console.log(longest);
process.exit();
