// The overview page: nodes, memory by rule, load, hot keys and slow requests.

import { ask, poll } from "./api.js";
import { decode, escaped, fromText } from "./bytes.js";
import { nodeDisk, nodeMemory, nodeRSS, nodeState } from "./cluster.js";
import { $, bar, control, make, rows, say, tag, update } from "./dom.js";
import { drawForecast } from "./forecast.js";
import { clock, count, latency, percent, period, plural, size, sum } from "./format.js";
import { findLargest } from "./largest.js";
import { followLoad, hitRate } from "./load.js";
import { link, readable, searchFor, splitDatabase } from "./route.js";

/** @import { ClusterNode, Rule, State } from "./live.js" */
/** @typedef {{key?: string, key_base64?: string}} NativeKey */

/** @type {{node: string, id: number, keys: NativeKey[], more: number}[]} */
let slowKeys = [];

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  const range = control("range");
  range.value = parameters.get("minutes") ?? "";
  range.value ||= "60";
  range.onchange = () => location.assign(link("overview", { minutes: range.value }));
  followLoad(Number(range.value), left);
  poll(left, loadHotKeys);
  $("find-largest").onclick = () => findLargest(left);
}

/** @param {State} state */
export function draw({ nodes, master, memory, forecast, slow, archive }) {
  update($("node-cards"), nodes.map((n) => nodeCard(n, master)));
  say($("memory"), size(memory.bytes));
  say($("capacity"), `${percent(memory.bytes / (memory.capacity || 1))} of ${size(memory.capacity)}`);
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

/** @param {ClusterNode} node @param {string} master */
function nodeCard(node, master) {
  const card = make("li", {}, make("b", {}, node.id), nodeState(node));
  if (node.id === master && !node.down) card.append(tag("master", "good"), make("span", { class: "code" }, node.redis));
  if (node.witness) card.append(tag("witness"));
  const usage = `records ${nodeMemory(node)} · RSS ${nodeRSS(node)} · disk ${nodeDisk(node)}`;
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
  const hot = await ask("debug/hotkeys", {}).catch(() => null);
  $("hot").hidden = !hot?.keys.length;
  if (!hot) return 60000;
  slowKeys = hot.slow;
  rows("hottest", hot.keys.map((k) => [keyLink(k), k.nodes.map((n) => n.node).join(", "), count(k.reads_per_s), count(k.writes_per_s)]));
  return 2000;
}
