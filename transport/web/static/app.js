// The page gets the state of the cluster each second, and draws it. It keeps nothing but the last five minutes of load.

const $ = (id) => document.getElementById(id);
const colors = ["#3b7ddd", "#d9822b", "#3d9970", "#a65bc4", "#c0504d", "#2a9d9d", "#8c7a2f", "#7a8599"];
const history = []; // {rate, median, p99}
const longest = 300; // of them
let before = null; // the last state
let shown = null; // the record that is shown: {key, version}, without a version until its value has come

// visible escapes control characters, and those that change the direction of text. With these, one key could look like another.
export const visible = (text) => text.replace(/(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

// make returns an element with children, which may be text.
export function make(name, attributes, ...children) {
  const svg = ["path", "circle", "text", "title"].includes(name);
  const e = svg ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [k, v] of Object.entries(attributes ?? {})) e.setAttribute(k, v);
  e.append(...children.map((c) => typeof c === "string" ? visible(c) : c));
  return e;
}

export const count = (n) => n.toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 });

export const plural = (n, what) => `${count(n)} ${what}${n === 1 ? "" : "s"}`;

function size(n) {
  for (const unit of ["B", "KiB", "MiB", "GiB"]) {
    if (n < 1024) return `${n < 10 && unit !== "B" ? n.toFixed(1) : Math.round(n)} ${unit}`;
    n /= 1024;
  }
  return `${n.toFixed(1)} TiB`;
}

const duration = (us) => us === null ? "–" : us < 1000 ? `${us} µs` : `${count(us / 1000)} ms`;

// difference returns how many requests a node has answered since the last state, by duration: at most 1, 2, 4 … µs.
function difference(node, old) {
  const now = node.requests ?? [];
  const was = old?.nodes.find((n) => n.id === node.id)?.requests ?? now;
  return now.map((n, i) => Math.max(0, n - (was[i] ?? 0)));
}

const sum = (all) => all.reduce((a, b) => a + b, 0);

// percentile returns the duration in µs that this part of the requests did not exceed, or null without any.
function percentile(requests, part) {
  const total = sum(requests);
  let below = 0;
  for (let i = 0; i < requests.length; i++) if ((below += requests[i]) >= total * part && total > 0) return 2 ** i;
  return null;
}

function measure(state) {
  const seconds = before ? Math.max(0.1, (state.time - before.time) / 1000) : 1;
  const all = [];
  for (const node of state.nodes) {
    const requests = difference(node, before);
    node.rate = sum(requests) / seconds;
    requests.forEach((n, i) => (all[i] = (all[i] ?? 0) + n));
  }
  history.push({ rate: sum(all) / seconds, median: percentile(all, 0.5), p99: percentile(all, 0.99) });
  if (history.length > longest) history.shift();
}

// line returns the path of a value through the history, in a box of 300 to 100.
function line(of, highest) {
  let path = "", draws = false;
  history.forEach((h, i) => {
    const value = of(h);
    if (value === null) return void (draws = false);
    path += `${draws ? "L" : "M"}${(longest - history.length + i).toFixed(0)} ${(98 - (96 * value) / highest).toFixed(1)}`;
    draws = true;
  });
  return path;
}

function drawLoad() {
  const last = history.at(-1);
  $("rate").value = count(last.rate);
  $("latency").value = last.median === null ? "–" : `${duration(last.median)}, ${duration(last.p99)}`;
  const chart = (id, ...lines) => {
    const highest = Math.max(1, ...lines.flatMap((of) => history.map((h) => of(h) ?? 0)));
    $(id).setAttribute("viewBox", "0 0 300 100");
    $(id).setAttribute("preserveAspectRatio", "none");
    $(id).replaceChildren(...lines.map((of, i) => make("path", { d: line(of, highest), class: i ? "second" : "first" })));
  };
  chart("rates", (h) => h.rate);
  chart("latencies", (h) => h.median, (h) => h.p99);
}

function drawRing(state) {
  const color = (node) => colors[state.nodes.findIndex((n) => n.id === node) % colors.length] ?? "#888";
  const leader = Object.fromEntries(state.groups.map((g) => [g.id, g.leader]));
  const total = state.slots.length ? state.slots.at(-1).last + 1 : 1;
  const at = (slot, r) => {
    const angle = (2 * Math.PI * slot) / total - Math.PI / 2;
    return `${(r * Math.cos(angle)).toFixed(2)} ${(r * Math.sin(angle)).toFixed(2)}`;
  };
  let first = 0;
  const arcs = state.slots.map((run) => {
    const end = run.last + 1 - 0.002 * total, large = end - first > total / 2 ? 1 : 0;
    const arc = make("path", { d: `M${at(first, 100)}A100 100 0 ${large} 1 ${at(end, 100)}L${at(end, 70)}A70 70 0 ${large} 0 ${at(first, 70)}Z`, fill: leader[run.group] ? color(leader[run.group]) : "none", stroke: leader[run.group] ? "none" : "currentColor" },
      make("title", {}, `group ${run.group}: ${leader[run.group] || "no leader"}`));
    first = run.last + 1;
    return arc;
  });
  $("ring").replaceChildren(...arcs, make("text", { y: 5 }, plural(state.groups.length, "group")));
  $("legend").replaceChildren(...state.nodes.map((n) => {
    const spot = make("span");
    spot.style.background = color(n.id);
    return make("li", {}, spot, `${n.id} leads ${n.leads}`);
  }));
}

export function rows(id, all) {
  $(id).tBodies[0].replaceChildren(...all.map((cells) => make("tr", {}, ...cells.map((c, i) => make(i ? "td" : "th", i ? {} : { scope: "row" }, c)))));
}

function list(id, all, item) {
  $(id).hidden = all.length === 0;
  $(id).querySelector("ul").replaceChildren(...all.map(item));
}

function draw(state) {
  measure(state);
  $("summary").textContent = state.summary;
  $("summary").className = `badge ${state.state}`;
  $("cluster").textContent = `cluster ${state.cluster}, seen by ${state.node}${state.user ? `, as ${state.user}` : ""}`;
  document.title = state.state === "healthy" ? "Ringraft" : `${state.summary} – Ringraft`;
  list("problems", state.problems, (p) => make("li", {}, p));
  list("changes", state.changes, (c) => make("li", {}, `${c.text} `, make("progress", { "aria-label": "progress", max: c.total || 1, value: c.total ? c.done : 0 })));
  drawLoad();
  drawRing(state);
  rows("nodes", state.nodes.map((n) => {
    const now = n.state === "down" ? ["–", "–", "–"] : [count(n.rate), n.limit ? `${size(n.memory)} of ${size(n.limit)}` : size(n.memory), count(n.lag)];
    return [n.id, n.state, ...now, count(n.leads), count(n.replicas), n.zone || "–"];
  }));
  rows("groups", state.groups.map((g) => [`${g.id}`, g.leader || "none", g.followers.join(", "), count(g.keys), size(g.bytes), count(g.lag)]));
  $("events").replaceChildren(...state.events.map((e) => make("li", {}, make("time", { datetime: new Date(e.time).toISOString() }, new Date(e.time).toLocaleString()), e.text)));
  $("slow").hidden = state.slow.length === 0;
  rows("slowest", state.slow.map((r) => [new Date(r.time).toLocaleTimeString(), r.node, `${r.front} ${r.operation}`, duration(r.total_us), duration(r.waiting_us), duration(r.log_us), duration(r.applying_us)]));
  before = state;
}

function connect() {
  const events = new EventSource("live");
  events.onmessage = (e) => draw(JSON.parse(e.data));
  events.onerror = () => {
    $("summary").textContent = "This node does not answer";
    $("summary").className = "badge unavailable";
    if (events.readyState === EventSource.CLOSED) setTimeout(connect, 2000);
  };
}

// ask sends a request about keys or work, and returns the document of the answer. It throws what the node says.
export async function ask(path, parameters, options) {
  const answer = await fetch(`${path}?${new URLSearchParams(parameters)}`, options);
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return answer.json();
}

let cursor = "";

async function search(from) {
  try {
    const page = await ask("keys", { prefix: $("prefix").value, cursor: from });
    const items = page.keys.map((key) => {
      const button = make("button", { type: "button" }, key.text ?? `binary ${key.bytes}`);
      button.disabled = key.text === undefined;
      button.onclick = () => show(key.text, button);
      return make("li", {}, button);
    });
    if (from === "") $("keys").replaceChildren();
    $("keys").append(...items);
    cursor = page.next;
    $("more").hidden = cursor === "";
    $("found").textContent = `${plural($("keys").children.length, "key")}${cursor ? ", and more" : ""}`;
  } catch (e) {
    $("found").textContent = e.message;
  }
}

async function show(key, button) {
  document.querySelector("#keys [aria-current]")?.removeAttribute("aria-current");
  button?.setAttribute("aria-current", "true");
  const article = $("record");
  article.hidden = false;
  article.querySelector("h3").textContent = visible(key);
  $("outcome").textContent = "";
  article.querySelector("p").textContent = "";
  $("value").value = "";
  const mine = shown = { key };
  try {
    const record = await ask("value", { key });
    if (shown !== mine) return; // another key was chosen meanwhile
    shown.version = record.version;
    const ends = record.ttl_ms ? `ends in ${count(record.ttl_ms / 1000)} s` : "stays until it is deleted or evicted";
    article.querySelector("p").textContent = `${size(record.size)}, version ${record.version}, ${ends}`;
    $("value").value = record.text ?? record.bytes ?? "";
    const whole = record.bytes === undefined && record.size <= 65536;
    $("value").readOnly = !whole;
    $("save").disabled = !whole;
  } catch (e) {
    if (shown === mine) $("outcome").textContent = e.message;
  }
}

async function change(options, done) {
  const mine = shown;
  if (!mine?.version) return;
  try {
    await ask("value", mine, { headers: { "Ringraft-Dashboard": "1" }, ...options });
    if (shown === mine) await done();
    if (shown.key === mine.key) $("outcome").textContent = "Done";
  } catch (e) {
    $("outcome").textContent = shown === mine ? e.message : `${visible(mine.key)}: ${e.message}`;
  }
}

$("search").onsubmit = (e) => { e.preventDefault(); search(""); };
$("more").onclick = () => search(cursor);
$("save").onclick = () => change({ method: "PUT", body: $("value").value }, () => show(shown.key));
$("delete").onclick = () => {
  if (shown?.version && confirm(`Delete ${visible(shown.key)}?`)) change({ method: "DELETE" }, async () => { $("value").value = ""; await search(""); });
};

connect();
