// Requests to the node. See server/internal/web/web.go for the routes.

import { toArray, toHex } from "./bytes.js";

/** @import { Bytes } from "./bytes.js" */
/** @typedef {Record<string, Bytes | Bytes[] | number>} Query */

const timeout = 30000; // ms, more than the node allows itself

/** The value has changed since it was loaded. */
export class Changed extends Error {}

/** The name is taken. */
export class Exists extends Error {}

export class NotFound extends Error {}

/** The user is unknown, or may not do that. */
export class Denied extends Error {}

/** The cluster has users, and nobody has signed in. */
export class NoLogin extends Denied {}

/** No answer has come, or only a part of it. */
export class Silence extends Error {
  constructor(isWrite = false) {
    super(isWrite ? "The node has not answered, so the change may or may not have been made. Look before you repeat it." : "This node does not answer.");
  }
}

/** @type {Record<string, new (message: string) => Error>} */
const errorsByCause = { changed: Changed, exists: Exists, "no-login": NoLogin };
/** @type {Record<number, new (message: string) => Error>} */
const errorsByStatus = { 401: Denied, 403: Denied, 404: NotFound };

/** @param {Response} answer */
async function errorOf(answer) {
  const isFromNode = answer.headers.get("Content-Type")?.startsWith("text/plain");
  const text = isFromNode ? await answer.text().catch(() => "") : "";
  if (!text) return new Error(`A proxy in front of the node has answered with status ${answer.status}.`);
  const Kind = errorsByCause[answer.headers.get("Ringraft-Cause") ?? ""] ?? errorsByStatus[answer.status] ?? Error;
  return new Kind(text.trim());
}

/** Returns an answer that has begun well. Other sites cannot send the header. @param {string} path @param {Query} query @param {RequestInit} options */
export async function request(path, query, options) {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values].flat().map((v) => `${name}=${String(v).replace(/[^\w:.-]/g, (c) => toHex(c, "%"))}`));
  const answer = await fetch(`${path}?${pairs.join("&")}`, { headers: { "Ringraft-Dashboard": "1" }, ...options }).catch(() => null);
  if (!answer) throw new Silence(Boolean(options.method));
  if (!answer.ok) throw await errorOf(answer);
  return answer;
}

/** @param {string} path @param {Query} query @param {RequestInit} options @returns {Promise<any>} */
export async function ask(path, query, options = {}) {
  const answer = await request(path, query, { signal: AbortSignal.timeout(timeout), ...options });
  return answer.json().catch(() => {
    throw new Silence(Boolean(options.method));
  });
}

/** @param {string} method @param {string} path @param {Query} query @param {Bytes} body */
export const write = (method, path, query, body = "") => ask(path, query, { method, body: toArray(body) });

/** @param {number} ms @returns {Promise<void>} */
export const sleep = (ms) => new Promise((resume) => setTimeout(resume, ms));

/**
 * Calls load again and again while somebody can see the pages, until the signal aborts.
 * @param {AbortSignal} signal
 * @param {() => Promise<number>} load returns the pause in ms
 */
export async function poll(signal, load) {
  for (let first = true; !signal.aborted; first = false) {
    const isUnseen = document.hidden || document.getElementById("pages")?.hidden;
    await sleep(isUnseen && !first ? 500 : await load());
  }
}
