// Merges the parts of a scan into one sorted page of keys. See server/internal/web/keys.go.

import { ask } from "./api.js";
import { decode, unescaped } from "./bytes.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @typedef {{db: number, q: string, from: string}} Search has escaped texts, as in the address */
/** @typedef {{type: string, size: number, ttl_ms: number}} Summary */

const pageSize = 100; // as many as a part has
const maxPrefixes = 200;

export class Scan {
  /** @type {(Summary & {name: Bytes})[]} */
  keys = [];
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
    /** @type {{keys: (Encoded & Summary)[], prefixes: (Encoded & {keys: number})[], matches: number, skipped: number, next: string, scanned: number}} */
    const part = await ask("keys/sorted", { db: this.search.db, prefix, contains, from: unescaped(this.search.from), cursor: this.#cursor });
    this.keys = [...this.keys, ...part.keys.map((k) => ({ ...k, name: decode(k) }))].sort((a, b) => a.name < b.name ? -1 : 1).slice(0, pageSize);
    for (const p of part.prefixes) this.prefixes.set(decode(p), (this.prefixes.get(decode(p)) ?? 0) + p.keys);
    this.approximate ||= this.prefixes.size >= maxPrefixes;
    this.prefixes = new Map([...this.prefixes].sort((a, b) => b[1] - a[1]).slice(0, maxPrefixes));
    this.matches += part.matches;
    this.skipped += part.skipped;
    this.scanned = part.scanned;
    this.#cursor = part.next;
  }
}
