// Merges the parts of a scan into one sorted page of keys. See server/internal/web/keys.go.

import { ask } from "./api.js";
import { decode, unescaped } from "./bytes.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @typedef {{db: number, q: string, from: string}} Search has escaped texts, as in the address */
/** @typedef {{type: string, size: number, ttl_ms: number}} Summary */

const pageSize = 100; // as many as a part has
const maxPrefixes = 200;

/** @param {Summary} key */
const deadlineOf = (key) => key.ttl_ms && Date.now() + key.ttl_ms;

export class Scan {
  /** A deadline is by this machine's clock; 0 is none. @type {(Summary & {name: Bytes, deadline: number})[]} */
  keys = [];
  /** The names on the page before. @type {Bytes[]} */
  #before = [];
  begun = Date.now();
  /** The number of keys under each longer prefix. @type {Map<Bytes, number>} */
  prefixes = new Map();
  /** Some prefixes were not counted in all parts. */
  approximate = false;
  matches = 0;
  skipped = 0;
  /** The share of the cluster, 1 at the end. */
  scanned = 0;
  #cursor = "";

  /** @param {Search} search */
  constructor(search) {
    this.search = search;
  }

  async step() {
    const [prefix, ...contains] = this.search.q.split("*").map(unescaped);
    /** @type {{keys: (Encoded & Summary)[], before: Encoded[], prefixes: (Encoded & {keys: number})[], matches: number, skipped: number, next: string, scanned: number}} */
    const part = await ask("keys/sorted", { db: this.search.db, prefix, contains, from: unescaped(this.search.from), cursor: this.#cursor });
    const keys = part.keys.map((k) => ({ ...k, name: decode(k), deadline: deadlineOf(k) }));
    this.keys = [...this.keys, ...keys].sort((a, b) => a.name < b.name ? -1 : 1).slice(0, pageSize);
    this.#before = [...this.#before, ...part.before.map(decode)].sort().slice(-pageSize);
    for (const p of part.prefixes) this.prefixes.set(decode(p), (this.prefixes.get(decode(p)) ?? 0) + p.keys);
    this.approximate ||= this.prefixes.size >= maxPrefixes;
    this.prefixes = new Map([...this.prefixes].sort((a, b) => b[1] - a[1]).slice(0, maxPrefixes));
    this.matches += part.matches;
    this.skipped += part.skipped;
    this.scanned = part.scanned;
    this.#cursor = part.next;
    for (const key of keys.filter((k) => k.type === "none")) this.#count(key.name, -1);
  }

  /** The start of the page before. @returns {Bytes} */
  get previous() {
    return this.skipped > pageSize ? this.#before[0] : "";
  }

  /** The number of keys on this page that still exist. */
  get existing() {
    return this.keys.filter((k) => k.type !== "none").length;
  }

  /** Updates a row and the counts without a new scan. @param {Bytes} name @param {Summary | null} now null if the key does not exist */
  correct(name, now) {
    const row = this.keys.find((k) => k.name === name);
    if (!row) return;
    this.#count(name, Number(now !== null) - Number(row.type !== "none"));
    Object.assign(row, { type: now?.type ?? "none", size: now?.size, deadline: now ? deadlineOf(now) : 0 });
  }

  /** @param {Bytes} name @param {number} change */
  #count(name, change) {
    this.matches += change;
    for (const [prefix, keys] of this.prefixes) {
      if (name.startsWith(prefix)) this.prefixes.set(prefix, keys + change);
    }
  }
}
