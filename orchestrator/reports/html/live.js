// SPDX-License-Identifier: MIT
// The page of a running game day: keeps its view across reloads, and says when it is out of date.
"use strict";

const STALE_MS = 10000;

/**
 * What this tab has kept from before its last reload.
 * @returns {{written?: number, seen?: number, scroll?: number, search?: string, caret?: number,
 *   source?: string, repeats?: boolean, focus?: string}}
 */
function keptView() {
  try {
    return JSON.parse(sessionStorage.getItem(location.pathname)) ?? {};
  } catch {
    return {};
  }
}

/** The filters of the log, and the keyboard focus. */
function currentControls() {
  const search = byId("log-search");
  return {
    search: search.value, caret: search.selectionStart, source: byId("log-source").value,
    repeats: byId("log-repeats").checked, focus: document.activeElement.id,
  };
}

/** @param {ReturnType<typeof keptView>} kept */
function restoreControls({ search = "", caret = 0, source, repeats = false, focus }) {
  const sources = byId("log-source");
  byId("log-search").value = search;
  byId("log-search").setSelectionRange(caret, caret);
  byId("log-repeats").checked = repeats;
  sources.selectedIndex = Math.max([...sources.options].findIndex((option) => option.value === source), 0);
  timeline.drawLog();
  if (focus)
    byId(focus)?.focus({ preventScroll: true });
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
  restoreControls(kept);
  if (kept.scroll !== undefined)
    scrollTo(0, kept.scroll);
  addEventListener("pagehide", () => {
    try {
      sessionStorage.setItem(location.pathname,
        JSON.stringify({ written, seen, scroll: scrollY, ...currentControls() }));
    } catch { /* storage is disabled */ }
  });
}

followLivePage(byId("stale"));
