// The overview page: nodes, memory by rule, load, hot keys and slow requests.

import { ask, poll } from "./api.js";
import { decode, escaped, fromText } from "./bytes.js";
import { nodeDisk, nodeMemory, nodeRole, nodeRSS, nodeState } from "./cluster.js";
import { $, bar, control, make, rows, say, tag, update } from "./dom.js";
import { drawForecast } from "./forecast.js";
import { clock, count, latency, percent, period, plural, size, sum } from "./format.js";
import { findLargest } from "./largest.js";
import { drawRateAge, followLoad, hitRate } from "./load.js";
import { go, link, readable, searchFor, splitDatabase } from "./route.js";
import { viewer } from "./session.js";

/** @import { ClusterNode, Rule, State } from "./live.js" */
/** @typedef {{key?: string, key_base64?: string}} NativeKey */

/** @type {{node: string, id: number, keys: NativeKey[], more: number}[]} */
let slowKeys = [];

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  const range = control("range");
  range.value = parameters.get("minutes") ?? "";
  range.value ||= "60";
  range.onchange = () => go(link("overview", { minutes: range.value }));
  followLoad(Number(range.value), left);
  poll(left, loadHotKeys);
  $("find-largest").onclick = () => findLargest(left);
}

/** @param {State} state */
export function draw(state) {
  const { nodes, memory, forecast, slow, archive, notices } = state;
  say($("about"), `${purposeOf(memory)} ${masterOf(state)}`);
  $("notes").hidden = notices.length === 0;
  update($("note-list"), notices.map((notice) => make("li", {}, notice)));
  update($("node-cards"), nodes.map((n) => nodeCard(n, state)));
  drawRateAge(state.old ? Infinity : state.time);
  say($("memory"), size(memory.bytes));
  say($("capacity"), `${percent(memory.bytes / (memory.capacity || 1))} of ${size(memory.capacity)}, one copy`);
  update($("memory-bar"), [bar(memory.bytes, memory.capacity)]);
  say($("key-count"), count(sum(memory.databases)));
  say($("database-count"), `in ${plural(memory.databases.filter(Boolean).length, "database")}`);
  say($("clients"), plural(sum(nodes.map((n) => n.clients)), "connection"));
  drawArchive(archive);
  rows("rules", memory.rules.map((r) => ruleRow(r, memory)));
  $("applying").hidden = !memory.applying;
  drawForecast(forecast);
  $("slow").hidden = slow.length === 0;
  rows("slowest", slow.map((r) => [`${r.front} ${r.operation}`, keysOfSlow(r), clock(r.time), r.node, ...[r.total_us, r.waiting_us, r.log_us, r.applying_us].map(latency)]));
}

/** @param {State["memory"]} memory */
function purposeOf({ rules }) {
  const policy = rules.find((r) => r.default)?.evict ?? "";
  const exceptions = rules.some((r) => r.evict !== policy) ? " Rules set other policies for some prefixes." : "";
  if (policy === "noeviction") return `This cluster evicts nothing: when it is full, it refuses writes.${exceptions}`;
  if (policy.startsWith("allkeys")) return `This cluster is a cache: when it is full, it evicts keys by ${policy}.${exceptions}`;
  return `When this cluster is full, it evicts ${policy.includes("allstrings") ? "strings" : "keys with a TTL"} by ${policy}.${exceptions}`;
}

/** @param {State} state */
function masterOf({ standalone, master, nodes }) {
  if (!standalone) return "It has no master: in cluster mode, Redis clients write at any node.";
  return nodes.some((n) => n.id === master && !n.down) ? "" : "It has no master now. An election needs a majority of the nodes.";
}

/** @param {ClusterNode} node @param {State} state */
function nodeCard(node, state) {
  const card = make("li", {}, make("b", {}, node.id), nodeState(node, state), nodeRole(node, state));
  if (node.id === state.master && !node.down) card.append(make("span", { class: "code" }, node.redis));
  const usage = `records with overhead ${nodeMemory(node)} · RSS ${nodeRSS(node)} · disk ${nodeDisk(node)}`;
  card.append(make("span", { class: "quiet" }, node.down ? "does not answer" : usage));
  return card;
}

/** @param {NativeKey} native */
function keyLink(native) {
  const key = escaped(decode({ text: native.key, bytes: native.key_base64 }));
  const { db, name } = splitDatabase(key);
  return make("a", { class: "code", href: link("keys", { db, key: name }) }, readable(key));
}

/** @param {State["slow"][number]} request */
function keysOfSlow(request) {
  const known = slowKeys.find((k) => k.node === request.node && k.id === request.id);
  if (!known?.keys.length) return "–";
  return make("span", { class: "keys" }, ...known.keys.map(keyLink), known.more ? `and ${count(known.more)} more` : "");
}

/** @param {State["archive"]} archive */
function drawArchive(archive) {
  $("archive").hidden = !archive;
  if (!archive) return;
  const age = archive.newest ? `newest restore point ${period(archive.age_ms || 1)} ago` : "no restore point yet";
  const isHealthy = archive.newest > 0 && archive.warnings.length === 0;
  update($("archive-age"), [tag(age, isHealthy ? "good" : "warn")]);
  say($("archive-location"), archive.location);
}

/** @param {Rule} rule @param {State["memory"]} memory */
function ruleRow(rule, memory) {
  const prefix = escaped(fromText(rule.prefix));
  const { db, name } = splitDatabase(prefix);
  const limit = rule.max_bytes || memory.capacity, hits = hitRate(rule);
  const refusesSoon = rule.evict === "noeviction" && rule.bytes > 0.9 * limit; // a full cache is normal
  const rest = memory.rules.length > 1 ? "All other keys" : "All keys";
  return [
    rule.default ? rest : make("a", { class: "code", href: link("keys", { db, q: searchFor(name) }) }, readable(prefix) || "(database 0)"),
    make("span", {}, tag(rule.evict), " ", rule.no_flush ? tag("no flush") : "", " ", rule.no_redelivery ? tag("no redelivery") : "",
      rule.redelivery ? tag("redelivery") : "", " ", compressionTag(rule)),
    make("span", { class: "usage" }, bar(rule.bytes, limit, refusesSoon ? "bad" : ""), `${size(rule.bytes)} of ${size(limit)}${rule.max_bytes ? "" : " shared"}`),
    count(rule.keys), hits === null ? "–" : percent(hits), count(rule.evicted),
  ];
}

/** Keys stay compressed after compression is turned off. @param {Rule} rule */
function compressionTag({ compress, bytes, saved }) {
  if (saved > 0 && bytes > 0) return tag(`compressed ${((bytes + saved) / bytes).toFixed(1)}×`);
  return compress ? tag("compress") : "";
}

/** Only administrators get an answer, since names of keys can be secrets. */
async function loadHotKeys() {
  /** @type {{keys: (NativeKey & {reads_per_s: number, writes_per_s: number, nodes: {node: string}[]})[], slow: typeof slowKeys} | null} */
  const hot = viewer?.admin ? await ask("debug/hotkeys", {}).catch(() => null) : null;
  $("hot").hidden = !hot?.keys.length;
  if (!hot) return 10000;
  slowKeys = hot.slow;
  rows("hottest", hot.keys.map((k) => [keyLink(k), k.nodes.map((n) => n.node).join(", "), count(k.reads_per_s), count(k.writes_per_s)]));
  return 2000;
}
