// The words for each type of key.

import { plural, size } from "./format.js";

/** @type {Record<string, {one: string, many?: string, columns: string[], inputs: string[], find: string}>} */
export const collections = {
  hash: { one: "field", columns: ["Field", "Value"], inputs: ["Field", "Value"], find: "Exact field" },
  list: { one: "element", columns: ["Index", "Value"], inputs: ["Value"], find: "Index, such as 1000 or -50" },
  set: { one: "member", columns: ["Member"], inputs: ["Member"], find: "Exact member" },
  zset: { one: "member", columns: ["Member", "Score"], inputs: ["Member", "Score"], find: "Exact member" },
  stream: { one: "entry", many: "entries", columns: ["ID, newest first", "Fields"], inputs: ["Field", "Value"], find: "ID, or time in ms" },
};

/** @param {{type: string, size: number}} key */
export function sizeOf(key) {
  const words = collections[key.type];
  return words ? plural(key.size, words.one, words.many) : size(key.size);
}
