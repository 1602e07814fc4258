// The consumer groups of a stream. See server/internal/web/groups.go.

import { decode, escaped } from "./bytes.js";
import { make } from "./dom.js";
import { count, plural } from "./format.js";

/** @typedef {import("./bytes.js").Encoded & {consumers: number, pending: number, last_delivered: string, lag: number | null}} ConsumerGroup */

const columns = ["Consumers", "Pending", "Lag", "Last delivered"];

/** @param {ConsumerGroup[]} groups @param {number} total */
export function groupTable(groups, total) {
  const title = total > groups.length ? `${count(groups.length)} of ${plural(total, "consumer group")}` : "Consumer group";
  const head = make("tr", {}, make("th", { scope: "col" }, title), ...columns.map((name) => make("th", { scope: "col", class: "number" }, name)));
  const table = make("table", { id: "consumer-groups" }, make("thead", {}, head), make("tbody", {}, ...groups.map(groupRow)));
  return make("div", { class: "scroll tall", tabindex: 0, role: "region", "aria-label": "Consumer groups" }, table);
}

/** @param {ConsumerGroup} group */
function groupRow(group) {
  const lag = group.lag === null ? "unknown" : count(group.lag);
  const cells = [count(group.consumers), count(group.pending), lag, group.last_delivered].map((text) => make("td", { class: "number" }, text));
  return make("tr", {}, make("th", { scope: "row", class: "code" }, escaped(decode(group))), ...cells);
}
