// The table of one page of a collection. A click on a cell opens it in the editor. See server/internal/web/element.go.

import { ask, write } from "./api.js";
import { decode, escaped } from "./bytes.js";
import { button, closeDialog, make, openDialog } from "./dom.js";
import { editor } from "./editor.js";
import { plural, size } from "./format.js";
import { collections } from "./types.js";

/** @import { Excerpt } from "./editor.js" */
/** @typedef {{digest: string, cells: Excerpt[], omitted?: number}} Row */

/**
 * @typedef {object} Source
 * @property {import("./api.js").Query & {type: string}} page names the key and the page
 * @property {(outcome: string) => void} changed
 * @property {(error: unknown) => void} failed
 */

/** @param {Row[]} elements @param {Source} source */
export function elementTable(elements, source) {
  const columns = collections[source.page.type].columns.map((name) => make("th", { scope: "col" }, name));
  return make("div", { class: "scroll tall" }, make("table", { id: "elements", class: `of-${source.page.type}` },
    make("thead", {}, make("tr", {}, ...columns, make("td"))),
    make("tbody", {}, ...elements.map((element) => tableRow(element, source)))));
}

/** @param {Excerpt} cell */
function preview(cell) {
  const bytes = decode(cell);
  return bytes.length < cell.size ? `(${size(cell.size)}) ${escaped(bytes)}…` : escaped(bytes) || "(empty)";
}

/** @param {Row} element @param {Source} source */
function tableRow(element, source) {
  const { type } = source.page, name = `${collections[type].one} ${preview(element.cells[0])}`;
  /** @type {HTMLElement[]} */
  let cells = element.cells.map((cell, i) => button(make("span", {}, preview(cell)), () => openCell(element, i, source).catch(source.failed), { class: "cell" }));
  if (type === "stream") cells = [cells[0], make("div", { class: "fields" }, ...cells.slice(1), element.omitted ? `and ${plural(element.omitted / 2, "more field")}` : "")];
  const remove = button("×", () => {
    if (confirm(`Delete the ${name}?`)) write("DELETE", "element", { ...source.page, digest: element.digest }).then(() => source.changed("Deleted"), source.failed);
  }, { class: "danger", title: "Delete", "aria-label": `Delete ${name}` });
  return make("tr", {}, ...[...cells, remove].map((cell) => make("td", {}, cell)));
}

/** @param {Row} element @param {number} cell @param {Source} source */
async function openCell(element, cell, source) {
  const { type } = source.page, query = { ...source.page, digest: element.digest }, content = make("div");
  const editable = type !== "stream" && cell === element.cells.length - 1;
  /** @type {Parameters<typeof editor>[3]} */
  const save = async (place, bytes) => {
    await write("PUT", "element", { ...query, ...place }, bytes);
    closeDialog();
    source.changed("Saved");
  };
  /** @param {number[]} offsets */
  async function turn(offsets) {
    const known = element.cells[cell];
    const excerpt = decode(known).length === known.size ? known : await ask("element", { ...query, cell, offset: offsets.at(-1) ?? 0 });
    content.replaceChildren(editor(excerpt, offsets, turn, editable ? save : undefined));
  }
  await turn([0]);
  openDialog(`${editable ? "Edit" : "View"} ${collections[type].one} ${preview(element.cells[0]).slice(0, 60)}`, content);
}
