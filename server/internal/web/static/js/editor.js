// Shows and edits one page of a string, of a cell of an element, or of a job's body.

import { Changed } from "./api.js";
import { decode, escaped, fromHex, fromText, toHex, toText, unescaped } from "./bytes.js";
import { button, enable, make, say } from "./dom.js";
import { guard, mayDiscard } from "./drafts.js";
import { count } from "./format.js";
import { Pager } from "./pager.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @typedef {Encoded & {size: number, digest?: string}} Excerpt has the size and the digest of the whole */

/** show returns null if the notation would lose bytes. @type {Record<string, {show: (b: Bytes) => string | null, read?: (text: string) => Bytes}>} */
const notations = {
  Text: { show: plainText, read: fromText },
  Escaped: { show: escaped, read: unescaped },
  Hex: { show: (bytes) => toHex(bytes, " ").trim(), read: fromHex },
  "JSON, read-only": { show: indentedJSON },
};

/** A text area changes carriage returns, and hides other control characters. @param {Bytes} bytes */
function plainText(bytes) {
  const text = toText(bytes);
  return text === null || /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/u.test(text) ? null : text;
}

/** Works on tokens, because JSON.stringify would round large numbers. @param {Bytes} bytes */
function indentedJSON(bytes) {
  const text = plainText(bytes) ?? "";
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  /** @param {number} change */
  const newline = (change) => `\n${"  ".repeat(Math.min(depth += change, 40))}`;
  return text.replace(/"(?:\\.|[^"\\])*"|\{\}|\[\]|[{}[\],:]|\s+/gs, (token) => {
    if (token === "{" || token === "[") return token + newline(1);
    if (token === "}" || token === "]") return newline(-1) + token;
    if (token === ",") return token + newline(0);
    return token === ":" ? ": " : token.trim();
  });
}

/** @param {Bytes} bytes @param {string} wanted is kept if it can show the bytes */
function notationFor(bytes, wanted) {
  return [wanted, "Text"].find((name) => name && notations[name].show(bytes) !== null) ?? "Escaped";
}

/**
 * @typedef {object} Source
 * @property {(offset: number) => Promise<Excerpt>} read returns a page of the present value
 * @property {(place: {offset: number, length: number, digest: string}, bytes: Bytes) => Promise<void>} [save] is missing if the value
 *   is read-only. It fails with Changed if the value no longer has the digest
 * @property {(offsets: number[]) => void} [turned]
 */

/** Typed text stays until it is saved, or until the user agrees to discard it. */
export class Editor {
  #area = make("textarea", { "aria-label": "Value", rows: 14, spellcheck: "false" });
  #choice = make("select", { "aria-label": "Notation" }, ...Object.keys(notations).map((name) => make("option", {}, name)));
  #foreignArea = make("textarea", { rows: 7, readonly: "" });
  #foreign = make("label", { class: "foreign", hidden: "" }, "The value that is stored now. Your text is above", this.#foreignArea);
  #pager = new Pager();
  #outcome = make("p", { role: "status", class: "outcome" });
  #saveButton = button("Save", () => this.#attempt(() => this.#save()), { class: "primary", "data-once": "" });
  #discardButton = button("Discard changes", () => this.#discard(), { hidden: "" });
  element = make("div", { class: "stack editor" }, this.#area, this.#foreign, this.#pager.element);

  #source;
  /** The page that a save replaces. */
  #stored;
  /** The starts of the pages so far. The last one is that of the shown page. */
  #offsets;
  /** The text, as of the last change of the notation. */
  #bytes = "";
  #notation = "";
  #isBusy = false;

  /** @param {Excerpt} excerpt @param {number[]} offsets @param {Source} source */
  constructor(excerpt, offsets, source) {
    this.#source = source;
    this.#stored = excerpt;
    this.#offsets = offsets;
    const actions = source.save ? make("div", { class: "row" }, this.#discardButton, this.#saveButton) : "";
    this.element.append(make("div", { class: "row spread" }, this.#choice, actions), this.#outcome);
    this.#choice.onchange = () => this.#attempt(() => this.#changeNotation(this.#choice.value));
    this.#area.oninput = () => this.#drawDraft();
    guard(this.element, () => this.isEdited());
    this.#show(excerpt);
  }

  get offset() {
    return this.#offsets.at(-1) ?? 0;
  }

  isEdited() {
    try {
      return this.#edited() !== decode(this.#stored);
    } catch {
      return true; // half a byte in hex
    }
  }

  /** Takes a newer state of the shown page. If there is typed text, a changed value appears beside it. @param {Excerpt} excerpt */
  receive(excerpt) {
    if (excerpt.digest === this.#stored.digest) return;
    const wasEdited = this.isEdited();
    this.#stored = excerpt;
    if (!wasEdited || !this.isEdited()) {
      this.#show(excerpt);
      return;
    }
    this.#foreign.hidden = false;
    this.#drawControls();
  }

  #edited() {
    return notations[this.#notation].read?.(this.#area.value) ?? this.#bytes;
  }

  /** Replaces the text. @param {Excerpt} excerpt */
  #show(excerpt) {
    this.#stored = excerpt;
    this.#foreign.hidden = true;
    const bytes = decode(excerpt);
    this.#drawText(bytes, notationFor(bytes, this.#notation));
    this.#drawControls();
    this.#drawDraft();
  }

  /** @param {Bytes} bytes @param {string} notation */
  #drawText(bytes, notation) {
    const text = notations[notation].show(bytes);
    if (text === null) throw new Error("This notation cannot show the value.");
    this.#bytes = bytes;
    this.#notation = notation;
    this.#area.value = text;
  }

  #drawControls() {
    const stored = decode(this.#stored), { size } = this.#stored, end = this.offset + stored.length;
    const hasPages = stored.length !== size;
    this.#choice.value = this.#notation;
    this.#area.readOnly = this.#isBusy || !this.#source.save || !notations[this.#notation].read;
    if (!this.#foreign.hidden) this.#foreignArea.value = notations[notationFor(stored, this.#notation)].show(stored) ?? "";
    this.#pager.element.hidden = !hasPages;
    this.#pager.draw(`Bytes ${count(Math.min(this.offset + 1, end))}–${count(end)} of ${count(size)}`,
      this.offset > 0 && (() => this.#attempt(() => this.#turn(this.#offsets.slice(0, -1)))),
      end < size && (() => this.#attempt(() => this.#turn([...this.#offsets, end]))));
    const saves = hasPages ? "Save this page" : "Save";
    say(this.#saveButton, this.#foreign.hidden ? saves : "Replace the stored value");
    enable(this.#saveButton, !this.#isBusy);
  }

  #drawDraft() {
    const isEdited = this.isEdited();
    this.#discardButton.hidden = !isEdited;
    this.#outcome.classList.toggle("pending", isEdited);
    say(this.#outcome, isEdited ? "Not saved yet" : "");
  }

  /** Nobody can type meanwhile, so the answer cannot replace new text. @param {() => unknown} action */
  async #attempt(action) {
    if (this.#isBusy) return;
    const wanted = this.#choice.value;
    this.#isBusy = true;
    this.#drawControls();
    this.#choice.value = wanted;
    this.#drawDraft();
    try {
      await action();
    } catch (e) {
      say(this.#outcome, e);
    }
    this.#isBusy = false;
    this.#drawControls();
  }

  /** @param {string} notation */
  #changeNotation(notation) {
    this.#drawText(this.#edited(), notation);
  }

  #discard() {
    if (this.#isBusy || !mayDiscard(this.element)) return;
    this.#show(this.#stored);
    this.#area.focus();
  }

  /** @param {number[]} offsets */
  async #turn(offsets) {
    if (!mayDiscard(this.element)) return;
    const excerpt = await this.#source.read(offsets.at(-1) ?? 0);
    this.#offsets = offsets;
    this.#show(excerpt);
    this.#source.turned?.(offsets);
  }

  async #save() {
    const bytes = this.#edited();
    try {
      await this.#source.save?.({ offset: this.offset, length: decode(this.#stored).length, digest: this.#stored.digest ?? "" }, bytes);
    } catch (e) {
      if (!(e instanceof Changed)) throw e;
      this.receive(await this.#source.read(this.offset));
      if (decode(this.#stored) === bytes) return say(this.#outcome, "This text is stored already"); // such as after a lost answer
      throw new Error("Not saved: the value has changed since it was loaded. Compare, and save again.", { cause: e });
    }
    if (!this.element.isConnected) return;
    const size = this.#stored.size - decode(this.#stored).length + bytes.length;
    this.#show({ bytes: btoa(bytes), size }); // without a digest, another save would load the value first
    const excerpt = await this.#source.read(this.offset).catch(() => this.#stored);
    this.#show(excerpt);
    say(this.#outcome, "Saved");
  }
}
