// The cluster page: nodes, links, groups, moves and events.

import { colorOf, swatch } from "./chart.js";
import { $, make, rows, say, shape, tag, update } from "./dom.js";
import { drawEvents } from "./events.js";
import { count, plural, size } from "./format.js";
import { drawNetwork } from "./network.js";

/** @import { ClusterNode, State } from "./live.js" */

/** @param {ClusterNode} node @param {State} state */
export function nodeState(node, state) {
  if (state.old === "silent" && node.id === state.node) return tag("no answer", "down");
  if (state.old) return tag(`was ${node.down ? "down" : node.state}`);
  return node.down ? tag("down", "down") : tag(node.state, node.state === "up" ? "good" : "warn");
}

/** @param {ClusterNode} node */
export function nodeMemory(node) {
  if (node.witness) return "on disk";
  return node.limit ? `${size(node.memory)} of ${size(node.limit)}` : size(node.memory);
}

/** @param {ClusterNode} node @param {State} state */
export function nodeRole(node, state) {
  if (node.witness) return tag("witness");
  if (node.id !== state.master || node.down) return "";
  return state.old ? tag("was master") : tag("master", "good");
}

/** @param {string} id @param {State["groups"][number]} group @param {Set<string>} down */
function follower(id, group, down) {
  if (down.has(id)) return tag(`${id} down`, "bad");
  if (group.waking.includes(id)) return tag(`${id} waking`, "warn");
  return tag(group.cold.includes(id) ? `${id} cold` : id);
}

/** @param {ClusterNode} node */
export const nodeRSS = (node) => node.rss ? size(node.rss) : "–";

/** @param {ClusterNode} node */
export const nodeDisk = (node) => node.disk_size ? `${size(node.disk_used)} of ${size(node.disk_size)}` : "–";

/** @param {State} state */
export function draw(state) {
  say($("cluster"), `Cluster ${state.cluster}, as ${state.node} sees it`);
  rows("nodes", state.nodes.map((n) => {
    const reported = [n.redis || "–", n.version, nodeMemory(n), nodeRSS(n), nodeDisk(n), count(n.clients), count(n.lag)].map((text) => n.down ? "–" : text);
    return [n.id, make("span", {}, nodeState(n, state), " ", nodeRole(n, state)), n.zone || "–", ...reported, count(n.leads), count(n.replicas)];
  }));
  const down = new Set(state.nodes.filter((n) => n.down).map((n) => n.id));
  rows("groups", state.groups.map((g) => [
    String(g.id), g.leader || tag("none", "down"), make("span", {}, ...g.followers.flatMap((id) => [follower(id, g, down), " "])),
    ...[count(g.keys), size(g.bytes), count(g.lag)].map((text) => g.leader ? text : "–"),
  ]));
  $("changes").hidden = state.changes.length === 0;
  update($("moves"), state.changes.map((c) => make("li", {}, `${c.text} `, make("progress", { "aria-label": "progress", max: c.total || 1, value: c.total ? c.done : 0 }))));
  drawEvents(state);
  update($("notices"), state.notices.map((notice) => make("li", {}, notice)));
  drawNetwork(state.network);
  drawRing(state);
}

/** @param {State} state */
function drawRing({ nodes, groups, slots }) {
  const total = (slots.at(-1)?.last ?? 0) + 1;
  const arcs = slots.map((run, i) => {
    const leader = groups.find((g) => g.id === run.group)?.leader;
    const arc = shape("path", { d: arcBetween(i ? (slots[i - 1].last + 1) / total : 0, (run.last + 0.9) / total) }, shape("title", {}, `group ${run.group}: ${leader || "no leader"}`));
    arc.style.fill = `var(${leader ? colorOf(nodes.findIndex((n) => n.id === leader)) : "--line"})`;
    return arc;
  });
  update($("ring"), [...arcs, shape("text", { y: 5 }, plural(groups.length, "group"))]);
  update($("leaders"), nodes.map((n, i) => make("li", {}, swatch(colorOf(i)), `${n.id} leads ${n.leads}`)));
}

/** @param {number} from @param {number} to shares of the circle */
function arcBetween(from, to) {
  /** @param {number} share @param {number} radius */
  const at = (share, radius) => `${(radius * Math.sin(2 * Math.PI * share)).toFixed(3)} ${(-radius * Math.cos(2 * Math.PI * share)).toFixed(3)}`;
  const large = Number(to - from > 0.5);
  return `M${at(from, 100)}A100 100 0 ${large} 1 ${at(to, 100)}L${at(to, 70)}A70 70 0 ${large} 0 ${at(from, 70)}Z`;
}
