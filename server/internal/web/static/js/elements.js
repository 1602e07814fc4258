// The table of one page of a collection. A click on a cell opens it in the editor. See server/internal/web/element.go.

import { ask, Changed, Exists, write } from "./api.js";
import { decode, escaped } from "./bytes.js";
import { closeDialog, openDialog } from "./dialog.js";
import { button, enable, make } from "./dom.js";
import { Editor } from "./editor.js";
import { plural, size } from "./format.js";
import { collections } from "./types.js";

/** @import { Query } from "./api.js" */
/** @import { Bytes } from "./bytes.js" */
/** @import { Excerpt } from "./editor.js" */
/** @typedef {{digest: string, cells: Excerpt[], omitted?: number}} Row */

/**
 * @typedef {object} Source
 * @property {Query & {type: string}} page names the key and the page
 * @property {(outcome: string) => void} changed
 * @property {(error: unknown) => void} failed
 */

/** @param {Row[]} elements @param {Source} source */
export function elementTable(elements, source) {
  const columns = collections[source.page.type].columns.map((name) => make("th", { scope: "col" }, name));
  return make("div", { class: "scroll tall" }, make("table", { id: "elements", class: `of-${source.page.type}` },
    make("thead", {}, make("tr", {}, ...columns, make("td"))),
    make("tbody", {}, ...elements.map((element, i) => tableRow(element, i, source)))));
}

/** @param {Excerpt} cell */
const isWhole = (cell) => decode(cell).length === cell.size;

/** @param {Excerpt} cell */
const preview = (cell) => isWhole(cell) ? escaped(decode(cell)) || "(empty)" : `(${size(cell.size)}) ${escaped(decode(cell))}…`;

/** The buttons are named by their place, so the focus stays there. @param {Row} element @param {number} row @param {Source} source */
function tableRow(element, row, source) {
  const { type } = source.page, { one } = collections[type], name = `${one} ${preview(element.cells[0])}`;
  /** @param {Excerpt} cell @param {number} i */
  const cellButton = (cell, i) => button(make("span", {}, preview(cell)), () => openCell(element, i, cell, source).catch(source.failed), { class: "cell", name: `cell-${row}-${i}` });
  /** @type {HTMLElement[]} */
  let cells = element.cells.map(cellButton);
  if (type === "stream") cells = [cells[0], make("div", { class: "fields" }, ...cells.slice(1), moreFields(element, element.cells.length, source, cellButton))];
  const remove = button("×", async () => {
    if (!confirm(`Delete the ${name}?`)) return;
    enable(remove, false); // an equal element of a list may move into this place
    try {
      await write("DELETE", "element", { ...source.page, digest: element.digest });
      source.changed(`Deleted 1 ${one}`);
    } catch (e) {
      source.failed(e);
      enable(remove, true);
    }
  }, { class: "danger", title: "Delete", "aria-label": `Delete ${name}`, name: `remove-${row}`, "data-once": "" });
  return make("tr", {}, ...[...cells, remove].map((cell) => make("td", {}, cell)));
}

/**
 * Returns a button that the next fields of a stream's entry replace.
 * @param {Row} part @param {number} first cell that is not shown @param {Source} source @param {(cell: Excerpt, i: number) => HTMLElement} cellButton
 */
function moreFields(part, first, source, cellButton) {
  if (!part.omitted) return "";
  const more = button(`and ${plural(part.omitted / 2, "more field")}`, async () => {
    /** @type {Row | undefined} */
    const next = await ask("element/cells", { ...source.page, digest: part.digest, cell: first }).catch(source.failed);
    if (!next) return;
    const cells = next.cells.map((cell, i) => cellButton(cell, first + i));
    more.replaceWith(...cells, moreFields(next, first + cells.length, source, cellButton));
    cells[0].focus();
  }, { class: "link" });
  return more;
}

/** @param {Row} element @param {number} cell @param {Excerpt} shown @param {Source} source */
async function openCell(element, cell, shown, source) {
  const { type } = source.page, editable = type !== "stream" && cell === element.cells.length - 1;
  const place = new CellPlace(element, cell, source);
  const excerpt = isWhole(shown) ? { ...shown, digest: element.digest } : await place.read(0);
  const editor = new Editor(excerpt, [0], { read: (offset) => place.read(offset), save: editable ? save : undefined });
  /** @param {Query} part @param {Bytes} bytes */
  async function save(part, bytes) {
    const outcome = await place.save(part, bytes);
    if (editor.element.isConnected) closeDialog();
    source.changed(outcome);
  }
  openDialog(`${editable ? "Edit" : "View"} ${collections[type].one} ${preview(element.cells[0]).slice(0, 60)}`, editor.element);
}

/** Follows a cell when somebody changes its element. */
class CellPlace {
  #element;
  #cell;
  #page;

  /** @param {Row} element @param {number} cell @param {Source} source */
  constructor(element, cell, source) {
    this.#element = element;
    this.#cell = cell;
    this.#page = source.page;
  }

  /** @param {number} offset @returns {Promise<Excerpt>} */
  async read(offset) {
    try {
      return await this.#readKnown(offset);
    } catch (e) {
      if (!(e instanceof Changed)) throw e;
    }
    await this.#findAgain();
    return this.#readKnown(offset);
  }

  /** @param {number} offset */
  async #readKnown(offset) {
    const { digest } = this.#element;
    return { ...await ask("element", { ...this.#page, digest, cell: this.#cell, offset }), digest };
  }

  async #findAgain() {
    const name = this.#element.cells[0], { type } = this.#page;
    const page = isWhole(name) && name.size > 0 ? { ...this.#page, from: "", find: decode(name) } : this.#page;
    /** @type {{type: string, elements?: Row[]}} */
    const value = await ask("value", page);
    const found = value.elements?.filter(({ cells }) => cells[0].size === name.size && decode(cells[0]) === decode(name)) ?? [];
    if (value.type !== type || found.length !== 1) throw new Error(`This ${collections[type].one} no longer exists, so nothing was saved.`);
    this.#page = page;
    this.#element = found[0];
  }

  /** Returns the outcome. @param {Query} part @param {Bytes} bytes */
  async save(part, bytes) {
    try {
      await write("PUT", "element", { ...this.#page, ...part }, bytes);
      return `Saved 1 ${collections[this.#page.type].one}`;
    } catch (e) {
      if (!(e instanceof Exists)) throw e;
    }
    if (!confirm("The set has that member already. Merge the two? The set will have one member fewer.")) throw new Error("Not saved: the set has that member already.");
    await write("PUT", "element", { ...this.#page, ...part, merge: 1 }, bytes);
    return "Merged 2 members into 1";
  }
}
