// SPDX-License-Identifier: MIT
// The lanes above the charts, such as faults, outages and primaries, and the time axis.
"use strict";

class Lanes {
  static TITLES = {
    fault: "faults", outage: "outage", phase: "phases", errors: "errors", lost: "lost", stream: "stream",
    reads: "reads", dcs: "DCS", primary: "primary", earlier: "earlier", pending: "pending", alert: "firing",
    note: "notes",
  };
  static MOST_ROWS = 5;
  static ROW_HEIGHT = 20;
  static CHARACTER_WIDTH = 6.6;

  /** @param {HTMLElement} element @param {Span[]} spans @param {(span: Span) => void} onClick */
  constructor(element, spans, onClick) {
    this.element = element;
    this.spans = [...spans].sort((a, b) => a.from - b.from);
    this.onClick = onClick;
    this.crowded = spans.filter((span) => span.lane !== "phase").length > 100;
  }

  /** @param {Period} period */
  draw(period) {
    this.width = this.element.clientWidth - GUTTER - MARGIN;
    const focused = this.element.contains(document.activeElement) ? document.activeElement.id : null;
    this.element.replaceChildren();
    for (const [lane, title] of Object.entries(Lanes.TITLES)) {
      const spans = this.spans.filter((span) => span.lane === lane);
      if (spans.length > 0)
        this.drawLane(this.addTrack(lane, title), spans.filter((span) => overlaps(span, period)), period);
    }
    const axis = this.addTrack("scale", "");
    for (const tick of ticksOf(period, this.width))
      add(axis, "span", "", `${tick} s`).style.left = `${100 * fractionOf(period, tick)}%`;
    byId(focused)?.focus({ preventScroll: true });
  }

  /** @param {string} name @param {string} title */
  addTrack(name, title) {
    add(this.element, "div", "muted", title);
    return add(this.element, "div", `track ${name}`);
  }

  /** Spans that would cover each other get rows of their own. */
  drawLane(track, spans, period) {
    const rowEnds = [-Infinity];
    for (const span of spans) {
      const { button, left, right } = this.addSpan(track, span, period);
      let row = rowEnds.findIndex((end) => end <= left + 1);
      if (row < 0)
        row = Math.min(rowEnds.length, Lanes.MOST_ROWS - 1);
      rowEnds[row] = right;
      button.style.top = `${row * Lanes.ROW_HEIGHT}px`;
    }
    track.style.height = `${rowEnds.length * Lanes.ROW_HEIGHT}px`;
  }

  /**
   * A label that does not fit into its bar stands beside it. That of a primary is cut instead, so
   * that a second row always means two primaries. Phases share one row, too.
   * @returns {{button: HTMLElement, left: number, right: number}} with the pixels that it takes
   */
  addSpan(track, span, period) {
    const [left, right] = [span.from, span.to].map((time) => clamp(fractionOf(period, time), 0, 1) * this.width);
    const length = (span.to - span.from).toFixed(3);
    const label = span.label;
    const needed = label.length * Lanes.CHARACTER_WIDTH + 10;
    const button = add(track, "button", span.tone);
    const side = needed <= right - left || ["primary", "phase"].includes(span.lane) || this.crowded ? "inside"
      : left > this.width - right && right + needed > this.width ? "before" : "after";
    add(button, "span", side, label).style.maxWidth =
      `${{ inside: right - left, before: left, after: this.width - right }[side]}px`;
    Object.assign(button.style, { left: `${left}px`, width: `${right - left}px` });
    button.id = `span-${this.spans.indexOf(span)}`;
    button.title = `${span.lane === "outage" ? "writes unavailable" : label}: at ${span.from.toFixed(3)} s, for ${length} s`;
    button.onclick = () => this.onClick(span);
    return { button, left: left - (side === "before" ? needed : 0), right: right + (side === "after" ? needed : 0) };
  }
}
