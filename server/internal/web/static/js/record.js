// The panel of the chosen key. See server/internal/web/value.go.

import { ask, Changed, NotFound, write } from "./api.js";
import { escaped, unescaped } from "./bytes.js";
import { $, button, keepFocus, make, say, tag, update } from "./dom.js";
import { mayDiscard } from "./drafts.js";
import { Editor } from "./editor.js";
import { elementTable } from "./elements.js";
import { count, period } from "./format.js";
import { askForElement, askForTTL } from "./forms.js";
import { groupTable } from "./groups.js";
import { Pager } from "./pager.js";
import { recall, remember } from "./route.js";
import { collections, sizeOf } from "./types.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @import { Summary } from "./scan.js" */
/** @typedef {{groups?: import("./groups.js").ConsumerGroup[], group_count?: number}} Groups */
/** @typedef {Encoded & Summary & Groups & {version: string, digest?: string, elements?: import("./elements.js").Row[], next?: string}} Value */
/** @typedef {{offsets: number[], cursors: string[], find: Bytes, group: number}} Position has the starts of all pages up to the shown one */

/**
 * @typedef {object} Listener
 * @property {(now: Summary | null) => void} seen gets null if the key does not exist
 * @property {(outcome: string) => void} deleted
 */

export class RecordView {
  #key;
  #left;
  #listener;
  /** @type {Position} */
  #position = recall("position") ?? { offsets: [0], cursors: [""], find: "", group: 0 };
  #requests = 0; // only the answer to the last one is shown
  /** @type {Value | undefined} */
  #value;
  /** When the TTL ends, by this machine's clock; 0: never. */
  #deadline = 0;
  /** @type {Editor | undefined} */
  #editor;

  /** @param {{db: number, key: Bytes}} key @param {AbortSignal} left @param {Listener} listener */
  constructor(key, left, listener) {
    this.#key = key;
    this.#left = left;
    this.#listener = listener;
    say($("record-name"), escaped(key.key) || "(empty name)");
    this.#clear("Loading …");
    $("record-name").focus({ preventScroll: true });
    this.#load({});
    const timer = setInterval(() => this.#countDown(), 1000);
    left.addEventListener("abort", () => {
      clearInterval(timer);
      this.#clear("");
    });
  }

  /** @param {string} outcome */
  #clear(outcome) {
    this.#editor = undefined;
    this.#deadline = 0;
    for (const id of ["record-facts", "record-actions", "record-value"]) $(id).replaceChildren();
    say($("outcome"), outcome);
  }

  /** When the TTL ends, it asks: somebody may have renewed it. */
  #countDown() {
    if (!this.#deadline || $("pages").hidden) return;
    this.#drawFacts();
    if (Date.now() < this.#deadline) return;
    this.#deadline = 0;
    this.#load({});
  }

  /** @param {Position} position */
  #pageAt(position) {
    return { ...this.#key, from: position.cursors.at(-1) ?? "", find: position.find };
  }

  /** @param {Partial<Position>} change @param {string} outcome of the change that was just made */
  async #load(change, outcome = "") {
    const position = { ...this.#position, ...change }, request = ++this.#requests;
    const offset = position.offsets.at(-1) ?? 0;
    /** @type {Value | Error} */
    const value = await ask("value", { ...this.#pageAt(position), offset, group: position.group }).catch((e) => e);
    if (this.#left.aborted || request !== this.#requests) return;
    if (value instanceof NotFound) return this.#drawAbsence(outcome);
    if (value instanceof Error) return say($("outcome"), new Error(outcome ? `${outcome}, but the page below is older: ${value.message}` : value.message));
    const staysOnPage = Object.keys(change).length === 0;
    this.#move(change);
    keepFocus($("record"), $("record-name"), () => {
      this.#drawHead(value);
      if (value.type !== "string") this.#drawCollection(value, staysOnPage);
      else if (!this.#editor) this.#drawString(value);
      else if (this.#editor.offset === offset) this.#editor.receive(value);
    });
    say($("outcome"), outcome);
  }

  /** @param {Partial<Position>} change */
  #move(change) {
    if (this.#left.aborted) return;
    this.#position = { ...this.#position, ...change };
    remember("position", this.#position);
  }

  /** @param {string} outcome */
  #drawAbsence(outcome) {
    const absence = "This key does not exist. It may have expired or been evicted.";
    this.#listener.seen(null);
    if (this.#editor?.isEdited()) {
      this.#deadline = 0;
      $("record-facts").replaceChildren(tag("gone"));
      say($("outcome"), new Error(`${absence} Your text is not saved.`));
    } else if (outcome) {
      this.#listener.deleted(`${outcome}. The key ${escaped(this.#key.key)} no longer exists.`);
    } else {
      keepFocus($("record"), $("record-name"), () => this.#clear(absence));
    }
  }

  /** @param {Value} value */
  #drawHead(value) {
    this.#value = value;
    this.#deadline = value.ttl_ms && Date.now() + value.ttl_ms;
    this.#drawFacts();
    update($("record-actions"), [
      button("Reload", () => this.#load({}), { name: "reload" }),
      button("Set TTL", () => askForTTL(this.#key, this.#remaining(), (outcome) => this.#load({}, outcome)), { name: "ttl" }),
      button("Delete key", () => this.#delete(this.#value?.version ?? "", `Delete ${escaped(this.#key.key)}?`), { class: "danger", "data-once": "" }),
    ]);
    this.#listener.seen(value);
  }

  /** In ms; 0 without a TTL. */
  #remaining() {
    return this.#deadline && Math.max(1, this.#deadline - Date.now());
  }

  #drawFacts() {
    if (!this.#value) return;
    const { type } = this.#value;
    const expiry = this.#deadline > Date.now() ? `expires in ${period(this.#remaining())}` : "its TTL has ended";
    update($("record-facts"), [tag(type, type), make("span", {}, ` ${sizeOf(this.#value)} · ${this.#deadline ? expiry : "no TTL"}`)]);
  }

  /** @param {string} version @param {string} question */
  async #delete(version, question) {
    if (!confirm(question)) return;
    try {
      await write("DELETE", "value", { ...this.#key, version });
    } catch (e) {
      if (this.#left.aborted) return;
      if (e instanceof Changed && version !== "any") await this.#delete("any", `${escaped(this.#key.key)} has changed since it was loaded. Delete it anyway?`);
      else if (e instanceof NotFound) this.#drawAbsence("");
      else say($("outcome"), e);
      return;
    }
    this.#listener.seen(null);
    if (this.#left.aborted) return;
    this.#clear("");
    this.#listener.deleted(`Deleted 1 key: ${escaped(this.#key.key)}`);
  }

  /** @param {Value} value */
  #drawString(value) {
    this.#editor = new Editor(value, this.#position.offsets, {
      read: (offset) => this.#readString(offset),
      save: (place, bytes) => {
        say($("outcome"), "");
        return write("PUT", "value", { ...this.#key, ...place }, bytes);
      },
      turned: (offsets) => this.#move({ offsets }),
    });
    $("record-value").replaceChildren(this.#editor.element);
  }

  /** @param {number} offset */
  async #readString(offset) {
    this.#requests++;
    /** @type {Value} */
    const value = await ask("value", { ...this.#key, offset });
    if (value.type !== "string") throw new Error(`The key is a ${value.type} now. Reload shows it.`);
    if (!this.#left.aborted) this.#drawHead(value);
    return value;
  }

  /** @param {Value} value @param {boolean} staysOnPage */
  #drawCollection(value, staysOnPage) {
    if (!mayDiscard($("record-value"))) return; // the key was a string
    this.#editor = undefined;
    const { type, elements = [], next = "" } = value, { cursors, group } = this.#position;
    const scrolled = staysOnPage ? document.querySelector(".scroll:has(> #elements)")?.scrollTop : 0;
    const table = elementTable(elements, {
      page: { ...this.#pageAt(this.#position), type },
      changed: (outcome) => this.#load({}, outcome),
      failed: (e) => say($("outcome"), e),
    });
    $("record-value").replaceChildren(
      value.group_count ? groupTable(value.groups ?? [], group, value.group_count, (first) => this.#load({ group: first })) : "",
      this.#searchForm(type),
      table,
      new Pager().draw(`Page ${count(cursors.length)}: ${count(elements.length)} of ${sizeOf(value)}. Click a cell to open it.`,
        cursors.length > 1 && (() => this.#load({ cursors: cursors.slice(0, -1) })), next !== "" && (() => this.#load({ cursors: [...cursors, next] }))));
    table.scrollTop = scrolled ?? 0;
    table.onclick = () => say($("outcome"), ""); // an old "Saved" must not stand beside a new edit
  }

  /** @param {string} type */
  #searchForm(type) {
    const words = collections[type];
    const typed = /** @type {HTMLInputElement | null} */ ($("record-value").querySelector("[name=find]"))?.value ?? escaped(this.#position.find);
    const input = make("input", { type: "search", name: "find", "aria-label": words.find, placeholder: words.find, value: typed, autocomplete: "off" });
    const add = button(`Add ${words.one}`, () => askForElement(this.#key, type, () => this.#load({}, `Added 1 ${words.one}`)), { name: "add" });
    const form = make("form", { class: "row" }, input, make("button", { name: "search" }, "Find"), add);
    form.onsubmit = (event) => {
      event.preventDefault();
      this.#load({ find: unescaped(input.value), cursors: [""] });
    };
    return form;
  }
}
