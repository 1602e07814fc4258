// The consumer groups of a stream. See server/internal/web/groups.go.

import { decode, escaped } from "./bytes.js";
import { make } from "./dom.js";
import { count, plural } from "./format.js";
import { Pager } from "./pager.js";

/** @typedef {import("./bytes.js").Encoded & {consumers: number, pending: number, last_delivered: string, lag: number | null}} ConsumerGroup */

const columns = ["Consumers", "Pending", "Lag", "Last delivered"];

const pageSize = 50; // as many as an answer has

/** @param {ConsumerGroup[]} groups @param {number} first @param {number} total @param {(first: number) => void} turn */
export function groupTable(groups, first, total, turn) {
  const head = make("tr", {}, make("th", { scope: "col" }, "Consumer group"), ...columns.map((name) => make("th", { scope: "col", class: "number" }, name)));
  const table = make("table", { id: "consumer-groups" }, make("thead", {}, head), make("tbody", {}, ...groups.map(groupRow)));
  const end = first + groups.length;
  const pager = groups.length === total ? "" : new Pager().draw(`${count(first + 1)}–${count(end)} of ${plural(total, "consumer group")}`,
    first > 0 && (() => turn(first - pageSize)), end < total && (() => turn(end)));
  return make("div", { class: "stack" }, make("div", { class: "scroll tall", tabindex: 0, role: "region", "aria-label": "Consumer groups" }, table), pager);
}

/** @param {ConsumerGroup} group */
function groupRow(group) {
  const lag = group.lag === null ? "unknown" : count(group.lag);
  const cells = [count(group.consumers), count(group.pending), lag, group.last_delivered].map((text) => make("td", { class: "number" }, text));
  return make("tr", {}, make("th", { scope: "row", class: "code" }, escaped(decode(group))), ...cells);
}
