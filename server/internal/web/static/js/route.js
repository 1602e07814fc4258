// The address says what is shown, as in #/keys?db=1&key=user:7. So links and the back button work.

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
