// The keys page: the search and the list. record.js shows the chosen key.

import { escaped, unescaped } from "./bytes.js";
import { $, button, control, enable, keepFocus, make, notify, rows, say, tag, update } from "./dom.js";
import { clock, count, percent, period, plural } from "./format.js";
import { askForKey } from "./forms.js";
import { forgetLargest } from "./largest.js";
import { RecordView } from "./record.js";
import { go, link, route, searchFor } from "./route.js";
import { Scan } from "./scan.js";
import { sizeOf } from "./types.js";

/** @import { Search, Summary } from "./scan.js" */

const stepsAtOnce = 10; // of a scan, before the user must ask for more
const shownPrefixes = 12;

let scan = new Scan({ db: -1, q: "", from: "" });
let scanning = false;
let showsAllPrefixes = false;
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

/** @param {URLSearchParams} parameters @returns {Search} */
export const searchIn = (parameters) => ({ db: Number(parameters.get("db")), q: parameters.get("q") ?? "", from: parameters.get("from") ?? "" });

/** @param {URLSearchParams} parameters @param {AbortSignal} left */
export function open(parameters, left) {
  const search = searchIn(parameters), key = parameters.get("key"), list = link("keys", search);
  offerDatabases(search.db + 1);
  if (list === link("keys", scan.search)) drawList();
  else start(search);
  left.onabort = () => {
    if (route().page !== "keys") scan = new Scan({ ...search, db: -1 }); // stops it, and the next visit scans again
  };
  $("record").hidden = key === null;
  $("back").setAttribute("href", list);
  if (key === null) return;
  const name = unescaped(key);
  new RecordView({ db: search.db, key: name }, left, {
    seen: (now) => correct(search.db, name, now),
    deleted(outcome) {
      go(list, { replace: true });
      $("found").focus({ preventScroll: true });
      notify(outcome);
    },
  });
}

/** @param {import("./live.js").State} state */
export function draw(state) {
  offerDatabases(state.memory.databases.length);
  state.memory.databases.forEach((keys, db) => say(databases[db], keys ? `db ${db} (${count(keys)})` : `db ${db}`));
  drawRows(); // TTLs count down
}

/** @param {number} db @param {string} name @param {Summary | null} now null if the key does not exist */
function correct(db, name, now) {
  if (!now) forgetLargest(db, name);
  if (db !== scan.search.db) return;
  scan.correct(name, now);
  drawList();
}

/** @param {Search} search */
function start(search) {
  control("database").value = String(search.db);
  control("pattern").value = search.q;
  showsAllPrefixes = false;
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

function drawRows() {
  const chosen = route().parameters.get("key"), now = Date.now();
  keepFocus($("keys"), $("key-scroll"), () => rows("keys", scan.keys.map((k) => {
    const key = escaped(k.name);
    if (k.type === "none") return [make("s", { class: "code quiet" }, key), tag("gone"), "–", "–"];
    const name = make("a", { class: "code", href: link("keys", { ...scan.search, key }), "aria-current": String(key === chosen) }, key || "(empty name)");
    const ttl = k.deadline && k.deadline <= now ? tag("ended") : period(k.deadline && k.deadline - now);
    return [name, tag(k.type, k.type), sizeOf(k), ttl];
  })));
}

function drawList() {
  const { search, existing, matches, skipped, scanned, begun } = scan;
  drawRows();
  const none = matches ? `None of ${plural(matches, "key")}` : "No keys";
  const range = existing ? `${count(skipped + 1)}–${count(skipped + existing)} of ${plural(matches, "key")}` : none;
  say($("found"), scanned === 1 ? `${range} at ${clock(begun)}` : `${range} in the ${percent(scanned)} of the cluster scanned so far${scanning ? " …" : ""}`);
  keepFocus($("key-list"), $("found"), () => {
    $("scan-more").hidden = scanning || scanned === 1;
    drawPrefixes();
  });
  enable($("previous-keys"), !scanning && search.from !== "");
  enable($("next-keys"), !scanning && skipped + existing < matches);
}

function drawPrefixes() {
  const { db, q } = scan.search, wildcards = q.replace(/^[^*]*/, "").replace(/\*+$/, "");
  const all = wildcards ? [] : [...scan.prefixes].filter(([, keys]) => keys > 0);
  const shown = showsAllPrefixes ? all : all.slice(0, shownPrefixes);
  /** @type {HTMLElement[]} */
  const links = shown.map(([prefix, keys]) => make("a", { href: link("keys", { db, q: searchFor(escaped(prefix)) }) },
    make("span", { class: "code" }, escaped(prefix)), make("span", { class: "quiet" }, ` (${count(keys)}${scan.approximate || scan.scanned < 1 ? "+" : ""})`)));
  const parent = q.replace(/[^:]*:?\**$/, "");
  if (q) links.unshift(make("a", { href: link("keys", { db, q: parent }) }, `↑ ${parent || "All keys"}`));
  if (shown.length < all.length) links.push(button(plural(all.length - shown.length, "more prefix", "more prefixes"), showAllPrefixes, { class: "link" }));
  else if (scan.approximate && !wildcards) links.push(make("span", { class: "quiet" }, "There may be more prefixes: type the start of one."));
  update($("prefixes"), links);
}

function showAllPrefixes() {
  showsAllPrefixes = true;
  drawList();
}

/** @param {Event} event */
function submit(event) {
  event.preventDefault();
  const search = { db: Number(control("database").value), q: control("pattern").value, from: "" };
  const address = link("keys", search);
  if (address === link("keys", scan.search)) start(search);
  else go(address);
  control("database").value = String(scan.search.db); // the user may have stayed
}

/** @param {string} from bytes */
const turn = (from) => go(link("keys", { ...scan.search, from: escaped(from) }));

offerDatabases(16);
$("search").onsubmit = submit;
$("database").onchange = submit;
$("scan-more").onclick = advance;
$("previous-keys").onclick = () => turn(scan.previous);
$("next-keys").onclick = () => turn(`${scan.keys.at(-1)?.name}\0`);
$("new-key").onclick = () => askForKey(scan.search.db, (key) => {
  start(scan.search);
  go(link("keys", { ...scan.search, key: escaped(key) }));
  notify(`Created 1 key: ${escaped(key)}`);
});
