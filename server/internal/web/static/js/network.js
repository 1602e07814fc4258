// The matrix of the links between nodes.

import { $, make, say, tag, update } from "./dom.js";

/** @typedef {{from: string, to: string, state: string, error?: string, text: string}} Link */
/** @typedef {{summary: string, nodes: string[], links: Link[]}} Matrix */

/** @param {Link | undefined} link none from a node to itself */
function cell(link) {
  if (!link) return "–";
  if (link.state === "cut") return tag(link.text, "bad");
  return link.state === "lossy" ? tag(link.text, "warn") : link.text;
}

/** @param {Matrix} matrix */
export function drawNetwork({ summary, nodes, links }) {
  $("network").hidden = nodes.length < 2;
  say($("network-summary"), summary);
  update($("link-columns"), [make("th", { scope: "col" }, "From \\ to"), ...nodes.map((to) => make("th", { scope: "col", class: "number" }, to))]);
  update($("link-rows"), nodes.map((from) => make("tr", {}, make("th", { scope: "row" }, from),
    ...nodes.map((to) => make("td", { class: "number" }, cell(links.find((l) => l.from === from && l.to === to)))))));
  const cuts = links.filter((l) => l.error);
  update($("cuts"), cuts.map((l) => make("li", {}, `${l.from} to ${l.to}: ${l.error}`)));
}
