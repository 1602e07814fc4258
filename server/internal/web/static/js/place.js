// Remembers how far each list was scrolled, and by which link it was left. So Back and a reload return to the same place.

import { $ } from "./dom.js";

/** @typedef {{y: number, inner: number, link?: string}} Place */

const storageKey = "places";
const maxPlaces = 50;

/** A browser may forbid the storage. Places then last until a reload. @returns {Map<string, Place>} */
function stored() {
  try {
    return new Map(JSON.parse(sessionStorage.getItem(storageKey) ?? "[]"));
  } catch {
    return new Map();
  }
}

const places = stored();
let shown = "";
/** The place that the page is still too short for. @type {Place | undefined} */
let pending;

/** On a phone, the chosen key takes the place of the list. */
const isCovered = () => !$("keys-page").hidden && !$("key-list").checkVisibility();

/** @param {string | undefined} address @returns {HTMLElement | null} */
const linkTo = (address) => address ? document.querySelector(`#pages > :not([hidden]) table a[href="${CSS.escape(address)}"]`) : null;

/** @param {string} destination an address */
export function leave(destination = "") {
  if (!shown || pending || isCovered()) return;
  const link = linkTo(destination) ? destination : places.get(shown)?.link;
  places.delete(shown);
  places.set(shown, { y: scrollY, inner: $("key-scroll").scrollTop, link });
  if (places.size > maxPlaces) places.delete([...places.keys()][0]);
}

/** @param {string} list names what the page shows, without the chosen key */
export function arrive(list) {
  shown = list;
  pending = isCovered() ? { y: 0, inner: 0 } : places.get(list) ?? { y: 0, inner: 0 };
  restore();
}

function restore() {
  if (!pending) return;
  const { y, inner, link } = pending;
  const onKeys = $("key-list").checkVisibility();
  scrollTo(0, y);
  if (onKeys) $("key-scroll").scrollTop = inner;
  const hasFocus = document.activeElement !== document.body && document.activeElement?.checkVisibility();
  if (!hasFocus) linkTo(link)?.focus({ preventScroll: true });
  if (scrollY >= y - 1 && (!onKeys || $("key-scroll").scrollTop >= inner - 1)) pending = undefined;
}

/** The addresses have names of keys. */
export function forgetPlaces() {
  shown = "";
  places.clear();
}

history.scrollRestoration = "manual";
const growth = new ResizeObserver(restore);
growth.observe(document.body);
growth.observe($("keys"));
for (const kind of ["wheel", "touchstart", "pointerdown", "keydown"]) {
  addEventListener(kind, () => {
    pending = undefined;
  }, { passive: true });
}
addEventListener("pagehide", () => {
  leave();
  try {
    sessionStorage.setItem(storageKey, JSON.stringify([...places]));
  } catch {
    // see stored
  }
});
