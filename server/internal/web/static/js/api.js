// Requests to the node. See server/internal/web/web.go for the routes.

import { toArray, toHex } from "./bytes.js";

/** @import { Bytes } from "./bytes.js" */
/** @typedef {Record<string, Bytes | Bytes[] | number>} Query */

const timeout = 30000; // ms, more than the node allows itself

/** The value has changed, or the name is taken. */
export class Conflict extends Error {}

export class NotFound extends Error {}

/** @param {string} path @param {Query} query @param {RequestInit} options @returns {Promise<any>} */
export async function ask(path, query, options = {}) {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values].flat().map((v) => `${name}=${String(v).replace(/[^\w:.-]/g, (c) => toHex(c, "%"))}`));
  const answer = await fetch(`${path}?${pairs.join("&")}`, { signal: AbortSignal.timeout(timeout), ...options });
  if (!answer.ok) throw new ({ 404: NotFound, 409: Conflict }[answer.status] ?? Error)((await answer.text()).trim());
  return answer.json();
}

/** Other sites cannot send the header. @param {string} method @param {string} path @param {Query} query @param {Bytes} body */
export const write = (method, path, query, body = "") => ask(path, query, { method, body: toArray(body), headers: { "Ringraft-Dashboard": "1" } });

/**
 * Calls load again and again while the tab is visible, until the signal aborts.
 * @param {AbortSignal} signal
 * @param {() => Promise<number>} load returns the pause in ms
 */
export async function poll(signal, load) {
  for (let first = true; !signal.aborted; first = false) {
    const pause = document.hidden && !first ? 500 : await load();
    await new Promise((resume) => setTimeout(resume, pause));
  }
}
