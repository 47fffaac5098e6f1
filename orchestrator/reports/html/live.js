// SPDX-License-Identifier: MIT
// The page of a running game day: keeps its scroll position, and says when it is out of date.
"use strict";

const STALE_MS = 10000;

/**
 * What this tab has kept from before its last reload.
 * @returns {{written?: number, seen?: number, scroll?: number}}
 */
function keptView() {
  try {
    return JSON.parse(sessionStorage.getItem(location.pathname)) ?? {};
  } catch {
    return {};
  }
}

/** @param {HTMLElement} warning  its data-written is when Ordeal wrote the page */
function followLivePage(warning) {
  const kept = keptView();
  const written = Number(warning.dataset.written);
  const seen = kept.written === written ? kept.seen : Date.now();
  // A page from a web server was written by another host's clock.
  const age = Date.now() - (location.protocol === "file:" ? written : seen);

  warning.hidden = age < STALE_MS;
  warning.textContent = `This page is out of date: no update for ${Math.round(age / 1000)} s. ` +
    "Ordeal may be suspended, or may have exited.";
  if (kept.scroll !== undefined)
    scrollTo(0, kept.scroll);
  addEventListener("pagehide", () => {
    try {
      sessionStorage.setItem(location.pathname, JSON.stringify({ written, seen, scroll: scrollY }));
    } catch { /* storage is disabled */ }
  });
}

followLivePage(byId("stale"));
