// The queues page: queues, outboxes, and the jobs and sagas that need a person. server/internal/web/work.go defines the fields.

import { ask, poll, write } from "./api.js";
import { decode, escaped, fromText, unescaped } from "./bytes.js";
import { $, button, control, enable, keepFocus, make, notify, rows, say, tag, visible } from "./dom.js";
import { clock, count, period, plural } from "./format.js";
import { openJob, reasonOf } from "./job.js";
import { Pager } from "./pager.js";
import { go, link, recall } from "./route.js";

/** @import { Encoded } from "./bytes.js" */
/** @import { Job } from "./job.js" */

/**
 * @typedef {{name: string, ready: number, delayed: number, claimed: number, behind: number, dead: number, oldest_ms: number, paused: boolean}} Queue
 * @typedef {{name: string, events: number, oldest_ms: number}} Backlog
 * @typedef {{total: number, skipped: number, previous?: Encoded, next?: Encoded}} Paging
 * @typedef {{queues: Queue[], jobs: Job[], outboxes: (Backlog & {groups: Backlog[]})[], queue_page: Paging, outbox_page: Paging,
 *   next_jobs?: {queue: Encoded, cursor: string}, dead: number}} Work
 * @typedef {{jobs: string, cursor: string}} JobPlace
 * @typedef {JobPlace & {prefix: string, queues: string, outboxes: string}} Address has the starts of the pages, escaped
 */

/** For so many ms after rows have moved, their buttons do nothing. A click in that time was aimed at another row. */
const settleTime = 600;

const pagers = { queues: new Pager(), jobs: new Pager(), outboxes: new Pager() };

/** @type {Address} */
let address = { prefix: "", queues: "", outboxes: "", jobs: "", cursor: "" };
let requests = 0; // only the answer to the last one is shown
let loadedAt = 0;
/** Says which button is in which row. */
let layout = "";
/** The number of actions and pauses that lock the buttons. */
let locks = 0;

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  /** @param {string} name */
  const given = (name) => parameters.get(name) ?? "";
  if (given("prefix") !== address.prefix) control("names").value = given("prefix");
  address = { prefix: given("prefix"), queues: given("queues"), outboxes: given("outboxes"), jobs: given("jobs"), cursor: given("cursor") };
  poll(left, load);
}

/** The pause is 20 times as long as the answer took, so the cluster has little to do. */
async function load() {
  const started = performance.now(), request = ++requests;
  const { prefix, queues, outboxes, jobs, cursor } = address;
  /** @type {Work | Error} */
  const work = await ask("work", { prefix: fromText(prefix), queues: unescaped(queues), outboxes: unescaped(outboxes), jobs: unescaped(jobs), cursor }).catch((e) => e);
  const pause = Math.max(5000, 20 * (performance.now() - started));
  if (request !== requests) return pause;
  $("work").classList.toggle("old", work instanceof Error);
  if (work instanceof Error) {
    say($("waiting"), new Error(loadedAt ? `The lists are from ${clock(loadedAt)}: ${work.message}` : work.message));
    return pause;
  }
  loadedAt = Date.now();
  const region = /** @type {HTMLElement | null | undefined} */ (document.activeElement?.closest("[role=region]"));
  keepFocus($("work"), region ?? $("waiting"), () => drawWork(work));
  return pause;
}

/** @param {number} change */
function lock(change) {
  locks += change;
  for (const id of ["queues", "jobs"]) enable(/** @type {HTMLTableElement} */ ($(id)).tBodies[0], locks === 0);
}

/** @param {Work} work */
function lockIfMoved(work) {
  const before = layout;
  layout = JSON.stringify([work.queues.map((q) => [q.name, q.paused, q.dead > 0]), work.jobs.map((j) => [j.queue, j.job])]);
  if (!before || before === layout) return;
  lock(1);
  setTimeout(() => lock(-1), settleTime);
}

/** @param {Work} work */
function drawWork(work) {
  lockIfMoved(work);
  rows("queues", work.queues.map(queueRow));
  rows("jobs", work.jobs.map(jobRow));
  rows("outboxes", work.outboxes.flatMap((o) => (o.groups.length ? o.groups : [{ ...o, name: "–" }]).map((g) => [o.name, g.name, count(g.events), period(g.oldest_ms)])));
  drawPager("queues", work.queue_page, work.queues.length);
  drawPager("outboxes", work.outbox_page, work.outboxes.length);
  drawJobPager(work);
  say($("waiting"), `${plural(work.queue_page.total, "queue")}, ${plural(work.dead, "dead job")}, ${plural(work.outbox_page.total, "outbox", "outboxes")}.`);
}

/** The starts of the pages of jobs before the shown one. They are unknown for an address from elsewhere. @returns {JobPlace[]} */
const earlierJobs = () => recall("earlierJobs") ?? [];

/** @param {Partial<Address>} change @param {JobPlace[]} earlier */
const turn = (change, earlier = earlierJobs()) => go(link("queues", { ...address, ...change }), { state: { earlierJobs: earlier } });

/** @param {"queues" | "outboxes"} list @param {Paging} page @param {number} shown */
function drawPager(list, { total, skipped, previous, next }, shown) {
  /** @param {Encoded | undefined} from */
  const to = (from) => from && (() => turn({ [list]: escaped(decode(from)) }));
  $(`${list}-section`).hidden = total === 0;
  pagers[list].draw(shown ? `${count(skipped + 1)}–${count(skipped + shown)} of ${count(total)}` : "None on this page", to(previous), to(next));
}

/** @param {Work} work */
function drawJobPager({ jobs, next_jobs: next }) {
  const here = { jobs: address.jobs, cursor: address.cursor }, earlier = earlierJobs();
  const isFirst = !here.jobs && !here.cursor;
  $("jobs-section").hidden = jobs.length === 0 && isFirst && !next;
  pagers.jobs.draw(`${plural(jobs.length, "job")}${isFirst && !next ? "" : " on this page"}${next ? ", and more to search" : ""}`,
    !isFirst && (() => turn(earlier.at(-1) ?? { jobs: "", cursor: "" }, earlier.slice(0, -1))),
    next && (() => turn({ jobs: escaped(decode(next.queue)), cursor: next.cursor }, [...earlier, here])));
}

/**
 * @typedef {object} Action
 * @property {string} text of its button
 * @property {string} subject completes the text for a screen reader
 * @property {string} request a method and a path
 * @property {Record<string, string>} query
 * @property {(changed: number) => string} outcome
 * @property {string} [question]
 */

/** Names that are no text arrive with replacement characters, so their buttons are disabled. @param {Action} action */
function actionButton(action) {
  const { text, subject, request, query } = action;
  const name = JSON.stringify([request, query.queue, query.job, query.saga, query.id]);
  const element = button(text, () => perform(action), { "aria-label": `${text} ${subject}`, name, "data-once": "" });
  element.disabled = Object.values(query).some((value) => value.includes("\ufffd"));
  return element;
}

/** The buttons stay locked until the lists show the result. @param {Action} action */
async function perform({ request, query, outcome, question }) {
  if (question && !confirm(visible(question))) return;
  const [method, path] = request.split(" ");
  lock(1);
  notify("");
  try {
    const { changed } = await write(method, path, Object.fromEntries(Object.entries(query).map(([name, value]) => [name, fromText(value)])));
    notify(outcome(changed));
  } catch (e) {
    notify(e);
  }
  await load();
  setTimeout(() => lock(-1), settleTime);
}

/** @param {Job} j */
function jobRow(j) {
  const job = { queue: j.queue, job: j.job }, subject = j.id || j.job, buttons = make("span");
  /** @param {string} verb @param {string} noun */
  const outcome = (verb, noun) => (/** @type {number} */ changed) => `${verb} ${plural(changed, noun)}: ${subject}`;
  if (j.saga) {
    buttons.append(actionButton({ text: "Retry", subject, request: "POST saga", query: { saga: j.saga, id: j.id }, outcome: outcome("Retried", "saga") }));
  } else if (j.state !== "difference") {
    buttons.append(actionButton({ text: "Retry", subject, request: "POST jobs", query: job, outcome: outcome("Retried", "job") }));
  }
  if (!j.saga) {
    const question = `Remove ${subject} from ${j.queue}? It will never run.`;
    buttons.append(actionButton({ text: "Remove", subject, request: "DELETE jobs", query: job, outcome: outcome("Removed", "job"), question }));
  }
  const opener = button(subject, () => openJob(j).catch(notify), { class: "link", name: JSON.stringify(job) });
  return [opener, j.queue, tag(j.state, j.state === "dead" ? "bad" : "warn"), count(j.attempts), period(j.age_ms), reasonOf(j) || "–", buttons];
}

/** @param {Queue} q */
function queueRow(q) {
  const [text, done] = q.paused ? ["Resume", "Resumed"] : ["Pause", "Paused"];
  const buttons = make("span", {}, actionButton({
    text, subject: q.name, request: "PUT queue", query: { queue: q.name, paused: String(!q.paused) },
    outcome: (changed) => changed ? `${done} 1 queue: ${q.name}` : `Nothing has changed: ${q.name} was ${done.toLowerCase()} already`,
  }));
  if (q.dead > 0 && !q.name.startsWith("saga/")) {
    const outcome = (/** @type {number} */ changed) => `Retried ${plural(changed, "dead job")} of ${q.name}`;
    buttons.append(actionButton({ text: "Retry dead jobs", subject: `of ${q.name}`, request: "POST jobs", query: { queue: q.name }, outcome }));
  }
  const dead = button(tag(count(q.dead), "bad"), () => showJobsOf(q.name), { class: "link", name: `dead ${q.name}`, "aria-label": `Show ${plural(q.dead, "dead job")} of ${q.name}` });
  return [
    make("span", {}, `${q.name} `, q.paused ? tag("paused", "warn") : ""), ...[q.ready, q.delayed, q.claimed, q.behind].map(count),
    q.dead ? dead : "0", period(q.oldest_ms), buttons,
  ];
}

/** @param {string} queue */
function showJobsOf(queue) {
  turn({ jobs: escaped(fromText(queue)), cursor: "" }, []);
  $("jobs-title").focus();
}

for (const [list, pager] of Object.entries(pagers)) $(`${list}-title`).after(pager.element);
$("choose").onsubmit = (event) => {
  event.preventDefault();
  const wanted = link("queues", { prefix: control("names").value });
  if (wanted === location.hash) load();
  else go(wanted);
};
