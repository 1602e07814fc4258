// BullMQ in TestMigrateLiveQueues. It finds its server through $SENTINEL. Until SIGTERM it works, and adds jobs if $ADD is set.
// It prints each job that it has added or done.
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const [host, port] = String(process.env.SENTINEL).split(":");
const options = { connection: { sentinels: [{ host, port: Number(port) }], name: "mymaster" } };
const queue = new Queue("mails", options);
const worker = new Worker("mails", async (job) => {
  if (process.env.ADD) await sleep(60); // so jobs pile up
  console.log("done", job.data.name);
}, options);

let running = true;
process.on("SIGTERM", () => { running = false; });
for (let i = 0; running; i++) {
  const name = `bullmq-${process.env.ADD}-${i}`;
  if (process.env.ADD) {
    await queue.add("mail", { name }, { delay: i % 5 ? 0 : 2000 });
    console.log("added", name);
  }
  await sleep(20);
}
await worker.close();
await queue.close();
