// SPDX-License-Identifier: MIT
// The events of the run and the log lines of the nodes, in one list beside the charts.
"use strict";

/**
 * @typedef {object} LogFile
 * @property {?string} node
 * @property {string} source
 * @property {[?number, number, string][]} lines  ms since the start, flags, text
 *
 * @typedef {{time: number, node: string, source: string, flags: number, text: string}} Entry
 *   time is Infinity when it is unknown
 */

class Log {
  static SEVERE = 1;
  static REPEATED = 2;
  static EVENTS = "Ordeal";
  static PAGE = 150; // entries on each side of the one in focus

  /** @param {LogFile[]} files @param {(time: ?number) => void} onHover */
  constructor(files, onHover) {
    this.entries = [...Log.events(), ...files.flatMap(Log.linesOf)].sort((a, b) => a.time - b.time || 0);
    this.list = byId("log-lines");
    this.onHover = onHover;
    this.addSources();
    for (const id of ["log-source", "log-search", "log-repeats"])
      byId(id).oninput = byId(id).onchange = () => this.draw(this.period, this.focus);
    this.list.onpointerleave = () => onHover(null);
  }

  /** @returns {Entry[]} from the table at the end of the page */
  static events() {
    return [...document.querySelectorAll("#events tbody tr")].map((row) => {
      const [time, node, name, text] = [...row.cells].map((cell) => cell.textContent);
      return { time: Number(time), node, source: Log.EVENTS, flags: 0, text: `${name}: ${text}` };
    });
  }

  /** @param {LogFile} file @returns {Entry[]} */
  static linesOf({ node, source, lines }) {
    return lines.map(([ms, flags, text]) => ({ time: (ms ?? Infinity) / 1000, node: node ?? "", source, flags, text }));
  }

  addSources() {
    this.filters = [["All events and logs", () => true]];
    for (const key of ["source", "node"])
      for (const name of [...new Set(this.entries.map((entry) => entry[key]))].filter(Boolean).sort())
        this.filters.push([`${key} ${name}`, (entry) => entry[key] === name]);
    for (const [title] of this.filters)
      add(byId("log-source"), "option", "", title);
  }

  /** A search finds repeated lines, too. */
  selected() {
    const [, filter] = this.filters[byId("log-source").selectedIndex];
    const words = byId("log-search").value.toLowerCase();
    const hidden = byId("log-repeats").checked || words ? 0 : Log.REPEATED;
    return this.entries.filter((entry) => entry.time >= this.period.from && entry.time <= this.period.to &&
      !(entry.flags & hidden) && filter(entry) &&
      `${entry.node} ${entry.source} ${entry.text}`.toLowerCase().includes(words));
  }

  /** Lists the entries of a period, and scrolls to a time. @param {Period} period @param {number} focus */
  draw(period, focus) {
    Object.assign(this, { period, focus });
    const entries = this.selected();
    const index = entries.findIndex((entry) => entry.time >= focus);
    this.drawAround(entries, index < 0 ? entries.length - 1 : index);
  }

  /** @param {Entry[]} entries @param {number} index */
  drawAround(entries, index) {
    const first = Math.max(index - Log.PAGE, 0), end = Math.min(index + Log.PAGE, entries.length);
    this.list.replaceChildren();
    if (first > 0)
      add(this.list, "button", "", `${first} earlier`).onclick = () => this.drawAround(entries, first);
    const rows = entries.slice(first, end).map((entry) => this.addRow(entry));
    if (end < entries.length)
      add(this.list, "button", "", `${entries.length - end} later`).onclick = () => this.drawAround(entries, end);
    if (rows.length === 0)
      add(this.list, "p", "muted", "No line matches in this period.");
    rows[index - first]?.classList.add("focus");
    this.list.scrollTop = (rows[index - first]?.offsetTop ?? 0) - 60;
  }

  /** @param {Entry} entry */
  addRow({ time, node, source, flags, text }) {
    const row = add(this.list, "div", flags & Log.SEVERE ? "line fail" : source === Log.EVENTS ? "line series-0" : "line");
    add(row, "time", "", Number.isFinite(time) ? time.toFixed(3) : "?");
    const body = add(row, "span");
    add(body, "b", "", `${node} ${source} `.trimStart());
    body.append(text);
    row.onpointerenter = () => this.onHover(Number.isFinite(time) ? time : null);
    return row;
  }
}
