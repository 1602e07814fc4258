// The address says what is shown, as in #/keys?db=1&key=user:7. So links and the back button work.

import { mayDiscard } from "./drafts.js";

/** @param {string} page @param {Record<string, string | number>} parameters */
export function link(page, parameters) {
  const given = Object.entries(parameters).filter(([name, value]) => value || name === "key"); // a key may be empty
  const query = String(new URLSearchParams(given.map(([name, value]) => [name, String(value)]))).replaceAll("%3A", ":");
  return `#/${page}${query && "?"}${query}`;
}

export function route() {
  const [, page = "", query = ""] = location.hash.match(/^#\/(\w+)\??(.*)/) ?? [];
  return { page, parameters: new URLSearchParams(query) };
}

/** The entry of the browser's history that is shown. */
let current = { hash: location.hash, state: history.state };
let listener = () => {};

function arrived() {
  current = { hash: location.hash, state: history.state };
  listener();
}

/** Shows another address, unless the user keeps text that is not saved. @param {string} address @param {{replace?: boolean, state?: object}} options */
export function go(address, { replace = false, state } = {}) {
  if (address === location.hash || !mayDiscard()) return;
  if (replace) history.replaceState(state, "", address);
  else history.pushState(state, "", address);
  arrived();
}

/** @param {() => void} navigate is called for each new address */
export function onNavigation(navigate) {
  listener = navigate;
  addEventListener("click", (event) => {
    const address = event.target instanceof Element && event.target.closest("a[href^='#/']")?.getAttribute("href");
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (!address || opensElsewhere) return;
    event.preventDefault();
    go(address);
  });
  addEventListener("hashchange", () => {
    if (location.hash === current.hash) return;
    if (mayDiscard()) arrived();
    else history.pushState(current.state, "", current.hash); // Back cannot be cancelled
  });
}

/** Keeps a value with the shown address, also over a reload. @param {string} name @param {unknown} value */
export function remember(name, value) {
  current.state = { ...current.state, [name]: value };
  history.replaceState(current.state, "");
}

/** @param {string} name @returns {any} */
export const recall = (name) => current.state?.[name];

const highPrefix = /^\\x00ringraft\\x00\\x00\\x00@db(\d+):/;

/** Splits the name that native clients use. @param {string} key escaped */
export function splitDatabase(key) {
  const [mark = "", db = 0] = key.match(/^@db([1-9]|1[0-5]):/) ?? key.match(highPrefix) ?? [];
  return { db: Number(db), name: key.slice(mark.length) };
}

/** Puts the number of a database from 16 on in the place of its prefix. @param {string} key escaped */
export const readable = (key) => key.replace(highPrefix, "(database $1)");

/** Returns the search for a prefix, in which a star is no wildcard. @param {string} prefix escaped */
export const searchFor = (prefix) => prefix.replaceAll("*", "\\x2a");
