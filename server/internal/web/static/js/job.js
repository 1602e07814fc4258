// The dialog that shows one job with its body. See server/internal/web/jobs.go.

import { ask } from "./api.js";
import { decode, escaped, fromText } from "./bytes.js";
import { openDialog } from "./dialog.js";
import { make } from "./dom.js";
import { Editor } from "./editor.js";
import { count, dateTime, size } from "./format.js";

/**
 * @typedef {{queue: string, job: string, id: string, state: string, reason: string, age_ms: number, attempts: number, owner?: string,
 *   saga?: string, step?: string}} Job
 * @typedef {Job & {most_attempts: number, pushed: number, worker: string, order: string, priority: number,
 *   progress: import("./bytes.js").Encoded, body: import("./editor.js").Excerpt}} Detail
 */

/** @param {Job} job */
export const reasonOf = (job) => [job.step && `at the step ${job.step}`, job.reason, job.owner && `for ${job.owner}`].filter(Boolean).join(", ");

/** @param {Job} job */
export async function openJob({ queue, job }) {
  /** @param {number} offset @returns {Promise<Detail>} */
  const read = (offset) => ask("job", { queue: fromText(queue), job, offset });
  const detail = await read(0);
  const facts = Object.entries({
    Queue: queue,
    Number: job,
    State: detail.state,
    Attempts: detail.most_attempts ? `${count(detail.attempts)} of ${count(detail.most_attempts)}` : count(detail.attempts),
    Reason: reasonOf(detail),
    Pushed: dateTime(detail.pushed),
    "Last worker": detail.worker,
    "Order key": detail.order,
    Priority: detail.priority ? String(detail.priority) : "",
    Progress: escaped(decode(detail.progress)),
    Body: size(detail.body.size),
  }).filter(([, value]) => value);
  const list = make("dl", { class: "facts" }, ...facts.flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, value)]));
  const body = new Editor(detail.body, [0], { read: async (offset) => (await read(offset)).body });
  openDialog(`Job ${detail.id || job}`, make("div", { class: "stack" }, list, body.element));
}
