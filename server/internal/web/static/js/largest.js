// The largest keys of all databases, merged from the parts of a scan. See server/internal/web/largest.go.

import { ask } from "./api.js";
import { decode, escaped } from "./bytes.js";
import { $, enable, make, rows, say, tag } from "./dom.js";
import { clock, percent, period, size } from "./format.js";
import { link } from "./route.js";

/** @typedef {import("./bytes.js").Encoded & {db: number, type: string, memory: number, ttl_ms: number}} LargeKey */

const shown = 20; // as many as a part has

/** @type {LargeKey[]} */
let keys = [];

/** Removes a key that no longer exists. @param {number} db @param {import("./bytes.js").Bytes} name */
export function forgetLargest(db, name) {
  keys = keys.filter((large) => large.db !== db || decode(large) !== name);
  rows("largest", keys.map(keyRow));
}

/** The scan ends when the page is left. @param {AbortSignal} left */
export async function findLargest(left) {
  enable($("find-largest"), false);
  say($("largest-state"), "Scanning …");
  await scan(left).catch((e) => say($("largest-state"), e));
  enable($("find-largest"), true);
}

/** @param {AbortSignal} left */
async function scan(left) {
  keys = [];
  let cursor = "";
  do {
    /** @type {{keys: LargeKey[], next: string, scanned: number}} */
    const part = await ask("keys/largest", { cursor });
    keys = [...keys, ...part.keys].sort((a, b) => b.memory - a.memory).slice(0, shown);
    cursor = part.next;
    rows("largest", keys.map(keyRow));
    $("largest-table").hidden = keys.length === 0;
    say($("largest-state"), `${percent(part.scanned)} of the cluster scanned at ${clock(Date.now())}`);
  } while (cursor && !left.aborted);
}

/** @param {LargeKey} large */
function keyRow(large) {
  const key = escaped(decode(large));
  const name = make("a", { class: "code", href: link("keys", { db: large.db, key }) }, key || "(empty name)");
  return [name, String(large.db), tag(large.type, large.type), size(large.memory), period(large.ttl_ms)];
}
