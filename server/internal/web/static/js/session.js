// The page for signing in, and the user's name in the header. See server/internal/signin.
// The other pages stay in the document meanwhile, so typed text outlasts the end of a session.

import { ask, NoLogin, Silence, write } from "./api.js";
import { fromText } from "./bytes.js";
import { closeDialog, suspendDialog } from "./dialog.js";
import { $, control, enable, notify, say } from "./dom.js";
import { mayDiscard } from "./drafts.js";
import { forgetPlaces } from "./place.js";

/** @typedef {{user: string, method: "" | "session" | "password" | "certificate", admin: boolean}} Viewer */

/** @type {Viewer | undefined} */
export let viewer;

/** Those who have not signed in here cannot sign out here. */
const remarks = { "": "", session: "", password: " (by HTTP login)", certificate: " (by certificate)" };

/** Shows the pages. @param {Viewer} next */
export function admit(next) {
  if (viewer?.user && viewer.user !== next.user) location.reload(); // the pages have what another user may see
  viewer = next;
  say($("user"), next.user + remarks[next.method]);
  $("viewer").hidden = !next.user;
  $("sign-out").hidden = next.method !== "session";
  if (!$("pages").hidden) return;
  const hasSignedIn = !$("sign-in").hidden;
  showPages(true);
  if (hasSignedIn) $("pages").focus({ preventScroll: true });
  suspendDialog(false);
}

/** Shows the form. @param {Error} reason */
export function askForLogin(reason) {
  if (!$("sign-in").hidden) return;
  suspendDialog(true);
  showPages(false);
  notify("");
  $("viewer").hidden = true;
  document.title = "Sign in – Ringraft";
  say($("sign-in-outcome"), reason instanceof NoLogin ? "" : reason);
  control("user-name").value ||= viewer?.user ?? "";
  $("user-name").focus();
}

/** @param {boolean} shown */
function showPages(shown) {
  for (const id of ["pages", "page-links", "summary"]) $(id).hidden = !shown;
  $("sign-in").hidden = shown;
}

/** @param {() => void} signedIn */
export function onSignIn(signedIn) {
  $("sign-in-form").onsubmit = async (event) => {
    event.preventDefault();
    const form = { name: control("user-name").value.trim(), password: control("password").value };
    say($("sign-in-outcome"), "");
    enable($("sign-in-button"), false);
    try {
      await write("POST", "session", {}, fromText(JSON.stringify(form)));
      await ask("session", {}).catch(refuseWithoutCookie);
      control("password").value = "";
      signedIn();
    } catch (e) {
      say($("sign-in-outcome"), e instanceof Silence ? new Silence() : e);
      control("password").select();
      $("password").focus();
    }
    enable($("sign-in-button"), true);
  };
}

/** @param {Error} e the answer to the first request after a sign-in */
function refuseWithoutCookie(e) {
  throw e instanceof NoLogin ? new Error("The password is right, but the browser has not kept the cookie. Allow cookies for this address.") : e;
}

$("sign-out").onclick = async () => {
  if (!mayDiscard()) return;
  try {
    await write("DELETE", "session", {});
  } catch (e) {
    notify(new Error(`You are still signed in. ${e instanceof Silence ? new Silence().message : e}`));
    return;
  }
  closeDialog();
  $("record-value").replaceChildren();
  forgetPlaces();
  location.reload(); // removes all data from the document
};
