// The panel of the chosen key. See server/internal/web/value.go.

import { ask, Conflict, NotFound, write } from "./api.js";
import { escaped, unescaped } from "./bytes.js";
import { $, button, make, say, tag } from "./dom.js";
import { editor, pager } from "./editor.js";
import { elementTable } from "./elements.js";
import { count, period } from "./format.js";
import { askForElement, askForTTL } from "./forms.js";
import { groupTable } from "./groups.js";
import { collections, sizeOf } from "./types.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @import { Summary } from "./scan.js" */
/** @typedef {{groups?: import("./groups.js").ConsumerGroup[], group_count?: number}} Groups */
/** @typedef {Encoded & Summary & Groups & {version: string, elements?: import("./elements.js").Row[], next?: string}} Value */
/** @typedef {{offsets: number[], cursors: string[], find: Bytes}} Position has the starts of all pages up to the shown one */

export class RecordView {
  #key;
  #left;
  #report;
  /** @type {Position} */
  #position = { offsets: [0], cursors: [""], find: "" };
  #requests = 0; // only the answer to the last one is shown

  /** @param {{db: number, key: Bytes}} key @param {AbortSignal} left @param {(now: Summary | null) => void} report gets null after a deletion */
  constructor(key, left, report) {
    this.#key = key;
    this.#left = left;
    this.#report = report;
    say($("record-name"), escaped(key.key) || "(empty name)");
    this.#clear("Loading …");
    $("record-name").focus();
    this.#load({});
  }

  /** @param {string} outcome */
  #clear(outcome) {
    for (const id of ["record-facts", "record-actions", "record-value"]) $(id).replaceChildren();
    say($("outcome"), outcome);
  }

  /** @param {Partial<Position>} change */
  async #load(change, outcome = "") {
    const position = { ...this.#position, ...change }, request = ++this.#requests;
    const page = { ...this.#key, from: position.cursors.at(-1) ?? "", find: position.find };
    /** @type {Value | Error} */
    const value = await ask("value", { ...page, offset: position.offsets.at(-1) ?? 0 }).catch((e) => e);
    if (this.#left.aborted || request !== this.#requests) return;
    if (value instanceof NotFound) return outcome ? this.#report(null) : this.#clear("This key does not exist. It may have expired or been evicted.");
    if (value instanceof Error) return say($("outcome"), value);
    this.#position = position;
    const focused = document.activeElement?.getAttribute("name");
    this.#drawHead(value);
    $("record-value").replaceChildren(...(value.type === "string" ? [this.#string(value)] : this.#collection(value, page)));
    /** @type {HTMLElement | null} */ ($("record").querySelector(`[name="${focused}"]`))?.focus();
    say($("outcome"), outcome);
    this.#report(value);
  }

  /** @param {Value} value */
  #drawHead(value) {
    $("record-facts").replaceChildren(tag(value.type, value.type), ` ${sizeOf(value)} · ${value.ttl_ms ? `expires in ${period(value.ttl_ms)}` : "no TTL"}`);
    $("record-actions").replaceChildren(
      button("Reload", () => this.#load({}), { name: "reload" }),
      button("Set TTL", () => askForTTL(this.#key, value.ttl_ms, () => this.#load({}, "Saved")), { name: "ttl" }),
      button("Delete key", () => this.#delete(value.version, `Delete ${escaped(this.#key.key)}?`), { class: "danger" }));
  }

  /** @param {string} version @param {string} question */
  async #delete(version, question) {
    if (!confirm(question)) return;
    try {
      await write("DELETE", "value", { ...this.#key, version });
      if (!this.#left.aborted) this.#report(null);
    } catch (e) {
      if (e instanceof Conflict && version !== "any") await this.#delete("any", `${escaped(this.#key.key)} has changed since it was loaded. Delete it anyway?`);
      else say($("outcome"), e);
    }
  }

  /** @param {Value} value */
  #string(value) {
    return editor(value, this.#position.offsets, (offsets) => this.#load({ offsets }), async (place, bytes) => {
      say($("outcome"), "");
      await write("PUT", "value", { ...this.#key, ...place, version: value.version }, bytes);
      await this.#load({}, "Saved");
    });
  }

  /** @param {Value} value @param {import("./api.js").Query} page */
  #collection(value, page) {
    const { type, elements = [], next = "" } = value, { cursors, find } = this.#position, words = collections[type];
    const input = make("input", { type: "search", name: "find", "aria-label": words.find, placeholder: words.find, value: escaped(find), autocomplete: "off" });
    const add = button(`Add ${words.one}`, () => askForElement(this.#key, type, () => this.#load({}, "Added")), { name: "add" });
    const search = make("form", { class: "row" }, input, make("button", {}, "Find"), add);
    search.onsubmit = (event) => {
      event.preventDefault();
      this.#load({ find: unescaped(input.value), cursors: [""] });
    };
    return [
      ...(value.groups ? [groupTable(value.groups, value.group_count ?? 0)] : []),
      search,
      elementTable(elements, { page: { ...page, type }, changed: (outcome) => this.#load({}, outcome), failed: (e) => say($("outcome"), e) }),
      pager(`Page ${count(cursors.length)}: ${count(elements.length)} of ${sizeOf(value)}. Click a cell to open it.`,
        cursors.length > 1 && (() => this.#load({ cursors: cursors.slice(0, -1) })), next !== "" && (() => this.#load({ cursors: [...cursors, next] }))),
    ];
  }
}
