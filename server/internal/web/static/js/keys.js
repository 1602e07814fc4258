// The keys page: the search and the list. record.js shows the chosen key.

import { escaped, unescaped } from "./bytes.js";
import { $, control, make, rows, say, tag, update } from "./dom.js";
import { count, percent, period, plural } from "./format.js";
import { askForKey } from "./forms.js";
import { RecordView } from "./record.js";
import { link, route, searchFor } from "./route.js";
import { Scan } from "./scan.js";
import { sizeOf } from "./types.js";

/** @import { Search, Summary } from "./scan.js" */

const stepsAtOnce = 10; // of a scan, before the user must ask for more
const shownPrefixes = 12;

let scan = new Scan({ db: -1, q: "", from: "" });
let scanning = false;
/** The start of the previous page, by the address of a page. @type {Map<string, string>} */
const previous = new Map();
/** @type {HTMLElement[]} */
const databases = [];
const mostDatabases = 1024;

/** Extends the menu to a number of databases. @param {number} wanted */
function offerDatabases(wanted) {
  for (let db = databases.length; db < Math.min(wanted, mostDatabases); db++) {
    databases.push(make("option", { value: db }, `db ${db}`));
    $("database").append(databases[db]);
  }
}

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  const search = { db: Number(parameters.get("db")), q: parameters.get("q") ?? "", from: parameters.get("from") ?? "" };
  const key = parameters.get("key"), list = link("keys", search);
  offerDatabases(search.db + 1);
  control("database").value = String(search.db);
  control("pattern").value = search.q;
  if (list === link("keys", scan.search)) drawList();
  else start(search);
  left.onabort = () => {
    if (route().page !== "keys") scan = new Scan({ ...search, db: -1 }); // stops it, and the next visit scans again
  };
  $("record").hidden = key === null;
  $("back").setAttribute("href", list);
  if (key !== null) new RecordView({ db: search.db, key: unescaped(key) }, left, (now) => correct(key, now));
}

/** @param {import("./live.js").State} state */
export function draw(state) {
  offerDatabases(state.memory.databases.length);
  state.memory.databases.forEach((keys, db) => say(databases[db], keys ? `db ${db} (${count(keys)})` : `db ${db}`));
}

/** Updates a row without a new scan. @param {string} key escaped @param {Summary | null} now null if it was deleted */
function correct(key, now) {
  const row = scan.keys.find((k) => k.name === unescaped(key));
  if (row) Object.assign(row, { type: now?.type ?? "none", size: now?.size, ttl_ms: now?.ttl_ms });
  if (now) drawList();
  else location.replace(link("keys", scan.search));
}

/** @param {Search} search */
function start(search) {
  scan = new Scan(search);
  advance();
}

async function advance() {
  const mine = scan;
  let failure;
  scanning = true;
  try {
    for (let step = 0; step < stepsAtOnce && mine === scan && mine.scanned < 1; step++) {
      drawList();
      await mine.step();
    }
  } catch (e) {
    failure = e;
  }
  if (mine !== scan) return;
  scanning = false;
  drawList();
  if (failure) say($("found"), failure);
}

function drawList() {
  const { search, keys, matches, skipped, scanned } = scan, chosen = route().parameters.get("key");
  rows("keys", keys.map((k) => {
    const key = escaped(k.name);
    if (k.type === "none") return [make("s", { class: "code quiet" }, key), tag("gone"), "–", "–"];
    return [make("a", { class: "code", href: link("keys", { ...search, key }), "aria-current": String(key === chosen) }, key || "(empty name)"), tag(k.type, k.type), sizeOf(k), period(k.ttl_ms)];
  }));
  const range = keys.length ? `${count(skipped + 1)}–${count(skipped + keys.length)} of ${plural(matches, "key")}` : "No keys";
  say($("found"), scanned === 1 ? range : `${range} in the ${percent(scanned)} of the cluster scanned so far${scanning ? " …" : ""}`);
  $("scan-more").hidden = scanning || scanned === 1;
  control("previous-keys").disabled = !search.from;
  control("next-keys").disabled = scanning || skipped + keys.length >= matches;
  drawPrefixes();
}

function drawPrefixes() {
  const { db, q } = scan.search, wildcards = q.replace(/^[^*]*/, "").replace(/\*+$/, "");
  const longer = wildcards ? [] : [...scan.prefixes].slice(0, shownPrefixes);
  const links = longer.map(([prefix, keys]) => make("a", { href: link("keys", { db, q: searchFor(escaped(prefix)) }) },
    make("span", { class: "code" }, escaped(prefix)), make("span", { class: "quiet" }, ` (${count(keys)}${scan.approximate || scan.scanned < 1 ? "+" : ""})`)));
  const parent = q.replace(/[^:]*:?\**$/, "");
  if (q) links.unshift(make("a", { href: link("keys", { db, q: parent }) }, `↑ ${parent || "All keys"}`));
  update($("prefixes"), links);
}

/** @param {Event} event */
function submit(event) {
  event.preventDefault();
  start({ db: Number(control("database").value), q: control("pattern").value, from: "" });
  location.assign(link("keys", scan.search));
}

offerDatabases(16);
$("search").onsubmit = $("database").onchange = submit;
$("scan-more").onclick = advance;
$("previous-keys").onclick = () => location.assign(link("keys", { ...scan.search, from: previous.get(link("keys", scan.search)) ?? "" }));
$("next-keys").onclick = () => {
  const next = link("keys", { ...scan.search, from: escaped(`${scan.keys.at(-1)?.name}\0`) });
  previous.set(next, scan.search.from);
  location.assign(next);
};
$("new-key").onclick = () => askForKey(scan.search.db, (key) => {
  start(scan.search);
  location.assign(link("keys", { ...scan.search, key: escaped(key) }));
});
