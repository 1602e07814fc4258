// The part of the page about queues, outboxes and sagas. What it shows comes with the rights of the user, so each page asks for itself.

import { ask, count, make, plural, rows, visible } from "./app.js";

const $ = (id) => document.getElementById(id);
const pause = 5000; // ms between two questions
let next; // the timer of the next one
let asked = 0; // how many there were

function age(ms) {
  if (ms === 0) return "–";
  for (const [unit, length] of [["d", 86400000], ["h", 3600000], ["min", 60000]]) if (ms >= length) return `${Math.floor(ms / length)} ${unit}`;
  return `${Math.floor(ms / 1000)} s`;
}

// act returns a button that changes something. Names that are no text come with signs in their place, so nobody can act on them here.
function act(text, what, method, path, parameters, question) {
  const button = make("button", { type: "button", "aria-label": `${text} ${what}`, "data-act": [method, path, parameters.queue, parameters.job, parameters.saga, parameters.id].join(" ") }, text);
  button.disabled = Object.values(parameters).some((p) => p.includes("\ufffd"));
  button.onclick = async () => {
    if (question && !confirm(visible(question))) return;
    try {
      await ask(path, parameters, { method, headers: { "Ringraft-Dashboard": "1" } });
      $("acted").textContent = `${text} ${visible(what)}: done`;
    } catch (e) {
      $("acted").textContent = visible(`${text} ${what}: ${e.message}`);
    }
    load();
  };
  return button;
}

function jobRow(j) {
  const job = { queue: j.queue, job: j.job }, name = j.id || j.job;
  const remove = (text) => act(text, name, "DELETE", "jobs", job, `${text} ${name} of ${j.queue}? Nobody will do it.`);
  const buttons = j.saga ? [act("Retry", name, "POST", "saga", { saga: j.saga, id: j.id })]
    : j.state === "difference" ? [remove("Remove")] : [act("Retry", name, "POST", "jobs", job), remove("Remove")];
  const reason = [j.step && `at the step ${j.step}`, j.reason, j.owner && `for ${j.owner}`].filter(Boolean).join(", ");
  return [j.queue, name, j.state, age(j.age_ms), reason || "–", make("span", {}, ...buttons)];
}

function queueRow(q) {
  const buttons = [q.paused ? act("Resume", q.name, "PUT", "queue", { queue: q.name, paused: "false" }) : act("Pause", q.name, "PUT", "queue", { queue: q.name, paused: "true" })];
  if (q.dead > 0 && !q.name.startsWith("saga/")) buttons.push(act("Retry dead jobs", `of ${q.name}`, "POST", "jobs", { queue: q.name }));
  return [q.paused ? `${q.name} (paused)` : q.name, ...[q.ready, q.delayed, q.claimed, q.behind, q.dead].map(count), age(q.oldest_ms), make("span", {}, ...buttons)];
}

function outboxRows(o) {
  if (o.groups.length === 0) return [[o.name, "none", count(o.events), age(o.oldest_ms)]];
  return o.groups.map((g) => [o.name, g.name, count(g.events), age(g.oldest_ms)]);
}

function draw(work) {
  const held = document.activeElement?.dataset.act; // who uses the keyboard stays at the button
  for (const [id, all] of [["jobs", work.jobs.map(jobRow)], ["queues", work.queues.map(queueRow)], ["outboxes", work.outboxes.flatMap(outboxRows)]]) {
    rows(id, all);
    $(id).parentElement.hidden = all.length === 0;
  }
  for (const row of $("jobs").tBodies[0].rows) row.cells[4].className = "reason";
  if (held) (document.querySelector(`[data-act="${CSS.escape(held)}"]`) ?? $("acted")).focus({ preventScroll: true });
}

function say(text) {
  if ($("waiting").textContent !== text) $("waiting").textContent = text; // else it would be read aloud again
}

// load shows what there is now. The next question comes after 20 times as long as the answer took, so the cluster has little to do.
async function load() {
  clearTimeout(next);
  const started = performance.now(), question = ++asked;
  try {
    const work = document.hidden ? null : await ask("work", { prefix: $("names").value });
    if (question !== asked) return; // there is a newer one
    if (work) {
      draw(work);
      say(`${plural(work.queues.length, "queue")}, ${work.outboxes.length === 1 ? "1 outbox" : `${count(work.outboxes.length)} outboxes`}${work.more ? ", and more" : ""}`);
    }
  } catch (e) {
    if (question !== asked) return;
    say(e.message);
  }
  next = setTimeout(load, Math.max(pause, 20 * (performance.now() - started)));
}

$("choose").onsubmit = (e) => {
  e.preventDefault();
  draw({ queues: [], outboxes: [], jobs: [] });
  load();
};
document.onvisibilitychange = () => { if (!document.hidden) load(); };

load();
