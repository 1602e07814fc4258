// Shows and edits one page of a string, or of a cell of an element.

import { decode, escaped, fromHex, fromText, toHex, toText, unescaped } from "./bytes.js";
import { button, make, say } from "./dom.js";
import { count } from "./format.js";

/** @import { Bytes, Encoded } from "./bytes.js" */
/** @typedef {Encoded & {size: number}} Excerpt */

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

/**
 * @param {Excerpt} excerpt
 * @param {number[]} offsets of the pages so far; the last one is that of the excerpt
 * @param {(offsets: number[]) => Promise<void>} turn shows another page
 * @param {(place: {offset: number, length: number}, bytes: Bytes) => Promise<void>} [save] is missing if the value is read-only
 */
export function editor(excerpt, offsets, turn, save) {
  let bytes = decode(excerpt), notation = "";
  const offset = offsets.at(-1) ?? 0, length = bytes.length;
  const area = make("textarea", { "aria-label": "Value", rows: 14, spellcheck: "false" }), outcome = make("p", { role: "status" });
  const choice = make("select", { "aria-label": "Notation" }, ...Object.keys(notations).map((name) => make("option", {}, name)));
  const edited = () => notations[notation]?.read?.(area.value) ?? bytes;
  /** @param {() => unknown} action */
  const attempt = (action) => async () => {
    say(outcome, "");
    try {
      await action();
    } catch (e) {
      say(outcome, e);
    }
    choice.value = notation;
  };
  /** @param {string} name */
  function show(name) {
    const text = notations[name].show(bytes = edited());
    if (text === null) throw new Error("This notation cannot show the value.");
    choice.value = notation = name;
    area.value = text;
    area.readOnly = !save || !notations[name].read;
  }
  show(plainText(bytes) === null ? "Escaped" : "Text");
  choice.onchange = attempt(() => show(choice.value));
  const pages = length === excerpt.size ? "" : pager(`Bytes ${count(offset + 1)}–${count(offset + length)} of ${count(excerpt.size)}`,
    offset > 0 && attempt(() => turn(offsets.slice(0, -1))), offset + length < excerpt.size && attempt(() => turn([...offsets, offset + length])));
  const submit = save ? button(pages ? "Save this page" : "Save", attempt(() => save({ offset, length }, edited())), { class: "primary" }) : "";
  return make("div", { class: "stack" }, area, pages, make("div", { class: "row spread" }, choice, submit), outcome);
}

/** @param {string} text @param {(() => void) | false} previous @param {(() => void) | false} next */
export function pager(text, previous, next) {
  const buttons = Object.entries({ Previous: previous, Next: next }).map(([name, turn]) => turn ? button(name, turn, { name }) : make("button", { disabled: "" }, name));
  return make("div", { class: "row spread" }, make("p", { class: "quiet" }, text), make("div", { class: "row" }, ...buttons));
}
