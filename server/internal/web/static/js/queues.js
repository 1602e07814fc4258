// The queues page: queues, outboxes, and the jobs and sagas that need a person. server/internal/web/work.go defines the fields.

import { ask, poll, write } from "./api.js";
import { fromText } from "./bytes.js";
import { $, button, control, make, rows, say, tag, visible } from "./dom.js";
import { count, period, plural } from "./format.js";
import { link } from "./route.js";

/**
 * @typedef {{name: string, ready: number, delayed: number, claimed: number, behind: number, dead: number, oldest_ms: number, paused: boolean}} Queue
 * @typedef {{queue: string, job: string, id: string, state: string, reason: string, age_ms: number, owner?: string, saga?: string, step?: string}} Job
 * @typedef {{name: string, events: number, oldest_ms: number}} Backlog
 * @typedef {{queues: Queue[], jobs: Job[], outboxes: (Backlog & {groups: Backlog[]})[], more: boolean}} Work
 */

let prefix = "";
let requests = 0; // only the answer to the last one is shown

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  control("names").value = prefix = parameters.get("prefix") ?? "";
  $("choose").onsubmit = (e) => {
    e.preventDefault();
    if (control("names").value === prefix) load();
    else location.assign(link("queues", { prefix: control("names").value }));
  };
  say($("acted"), "");
  poll(left, load);
}

/** The pause is 20 times as long as the answer took, so the cluster has little to do. */
async function load() {
  const started = performance.now(), request = ++requests;
  try {
    const work = await ask("work", { prefix: fromText(prefix) });
    if (request === requests) drawWork(work);
  } catch (e) {
    if (request === requests) say($("waiting"), e);
  }
  return Math.max(5000, 20 * (performance.now() - started));
}

/** @param {Work} work */
function drawWork(work) {
  const focused = document.activeElement?.getAttribute("data-act");
  const outboxes = work.outboxes.flatMap((o) => (o.groups.length ? o.groups : [{ ...o, name: "–" }]).map((g) => [o.name, g.name, count(g.events), period(g.oldest_ms)]));
  for (const [id, all] of Object.entries({ jobs: work.jobs.map(jobRow), queues: work.queues.map(queueRow), outboxes })) {
    rows(id, all);
    $(`${id}-section`).hidden = all.length === 0;
  }
  say($("waiting"), `${plural(work.queues.length, "queue")}, ${plural(work.outboxes.length, "outbox", "outboxes")}.${work.more ? " There are more: narrow the prefix." : ""}`);
  if (focused) /** @type {HTMLElement} */ (document.querySelector(`[data-act="${CSS.escape(focused)}"]`) ?? $("acted")).focus({ preventScroll: true });
}

/**
 * Returns a button that changes something. Names that are no text arrive with replacement characters, so their buttons are disabled.
 * @param {string} text @param {string} subject @param {string} request a method and a path @param {Record<string, string>} query
 */
function act(text, subject, request, query, question = "") {
  const [method, path] = request.split(" ");
  const element = button(text, async () => {
    if (question && !confirm(visible(question))) return;
    try {
      await write(method, path, Object.fromEntries(Object.entries(query).map(([name, value]) => [name, fromText(value)])));
      say($("acted"), `${text} ${subject}: done`);
    } catch (e) {
      say($("acted"), e);
    }
    load();
  }, { "aria-label": `${text} ${subject}`, "data-act": JSON.stringify([request, query.queue, query.job, query.saga, query.id]) });
  element.disabled = Object.values(query).some((value) => value.includes("\ufffd"));
  return element;
}

/** @param {Job} j */
function jobRow(j) {
  const job = { queue: j.queue, job: j.job }, name = j.id || j.job, buttons = make("span");
  if (j.saga) buttons.append(act("Retry", name, "POST saga", { saga: j.saga, id: j.id }));
  else if (j.state !== "difference") buttons.append(act("Retry", name, "POST jobs", job));
  if (!j.saga) buttons.append(act("Remove", name, "DELETE jobs", job, `Remove ${name} from ${j.queue}? It will never run.`));
  const reason = [j.step && `at the step ${j.step}`, j.reason, j.owner && `for ${j.owner}`].filter(Boolean).join(", ");
  return [name, j.queue, tag(j.state, j.state === "dead" ? "bad" : "warn"), period(j.age_ms), reason || "–", buttons];
}

/** @param {Queue} q */
function queueRow(q) {
  const buttons = make("span", {}, act(q.paused ? "Resume" : "Pause", q.name, "PUT queue", { queue: q.name, paused: String(!q.paused) }));
  if (q.dead > 0 && !q.name.startsWith("saga/")) buttons.append(act("Retry dead jobs", `of ${q.name}`, "POST jobs", { queue: q.name }));
  return [
    make("span", {}, `${q.name} `, q.paused ? tag("paused", "warn") : ""), ...[q.ready, q.delayed, q.claimed, q.behind].map(count),
    q.dead ? tag(count(q.dead), "bad") : "0", period(q.oldest_ms), buttons,
  ];
}
