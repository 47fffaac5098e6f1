// SPDX-License-Identifier: MIT
// Keeps lanes, charts and log on the same period, and handles zoom, hover, themes and printing.
"use strict";

/**
 * @typedef {object} TimelineData
 * @property {string} run  its id
 * @property {boolean} running  the page reloads itself
 * @property {number} end  the duration of the run in seconds
 * @property {Charts} charts
 * @property {Span[]} spans
 * @property {LogFile[]} logs
 */

class Timeline {
  static SHORTEST = 0.2; // seconds
  static LEAST_DRAG = 8; // pixels

  /** @param {TimelineData} data */
  constructor(data) {
    document.querySelector(".timeline").hidden = false;
    this.data = data;
    this.whole = Timeline.wholeOf(data);
    this.area = byId("charts");
    this.lanes = new Lanes(byId("lanes"), data.spans, (span) => this.zoomAround(span));
    this.charts = data.charts.list.map((chart) => new Chart(this.area, chart, data.charts, data.spans));
    this.log = new Log(data.logs, (time) => this.hover(time));
    this.focus = data.running ? Infinity : data.spans.find((span) => span.lane === "fault")?.from ?? 0;
    this.addRemarks();
    this.bindButtons();
    this.bindPointer();
    this.bindMedia();
    this.show(this.remembered());
  }

  /** The time of the load and of the faults; the checks that follow may take much longer. */
  static wholeOf({ charts, spans, end, running }) {
    const count = charts.list[0]?.lines[0].values.length;
    const ends = spans.filter((span) => span.lane !== "primary").map((span) => span.to);
    const loadEnd = count && !running ? charts.from + count * charts.step : end;
    return { from: 0, to: Math.max(loadEnd, 1, ...ends) };
  }

  addRemarks() {
    const quiet = this.charts.filter((chart) => !chart.data.notable).map((chart) => chart.data.title);
    byId("all-charts").parentElement.hidden = quiet.length === 0;
    byId("all-charts").nextElementSibling.textContent = `Also show what changed little: ${quiet.join(", ")}`;
    byId("chart-remark").textContent = this.charts.length === 0 ? "There are no measurements to chart." :
      `One point for every ${this.data.charts.step} s; the shade around a line spans the lowest and highest value in that time. ` +
      "Faults are yellow bands, and outages red ones.";
  }

  /** @param {?Period} zoom  null: the whole run */
  show(zoom) {
    this.zoom = zoom;
    this.period = zoom ?? this.whole;
    byId("range").textContent = `${this.period.from.toFixed(2)} s to ${this.period.to.toFixed(2)} s`;
    byId("reset").disabled = byId("zoom-out").disabled = byId("earlier").disabled = byId("later").disabled = !zoom;
    this.draw();
    this.drawLog();
    this.remember();
  }

  draw() {
    this.lanes.draw(this.period);
    for (const chart of this.charts) {
      chart.element.hidden = !chart.data.notable && !byId("all-charts").checked;
      if (!chart.element.hidden)
        chart.draw(this.period);
    }
  }

  drawLog() {
    this.log.draw(this.zoom ?? { from: -Infinity, to: Infinity }, this.focus);
  }

  /** @param {number} middle @param {number} length */
  zoomTo(middle, length) {
    const half = Math.max(length, Timeline.SHORTEST) / 2;
    const center = clamp(middle, half, this.whole.to - half);
    this.show(2 * half >= this.whole.to ? null : { from: center - half, to: center + half });
  }

  /** @param {Span} span */
  zoomAround(span) {
    this.focus = span.from;
    this.zoomTo((span.from + span.to) / 2, Math.max((span.to - span.from) * 1.3, 2));
  }

  /** @param {?number} time */
  hover(time) {
    const inside = time !== null && time >= this.period.from && time <= this.period.to;
    byId("cursor").hidden = !inside;
    byId("cursor").style.left = `${this.xOf(time)}px`;
    byId("cursor-time").textContent = inside ? `at ${time.toFixed(2)} s` : "";
    for (const chart of this.charts)
      chart.read(inside ? time : null);
  }

  /** @param {number} time */
  xOf(time) {
    return GUTTER + fractionOf(this.period, time) * (this.area.clientWidth - GUTTER - MARGIN);
  }

  /** @param {PointerEvent} event */
  timeOf(event) {
    const box = this.area.getBoundingClientRect();
    const fraction = clamp((event.clientX - box.left - GUTTER) / (box.width - GUTTER - MARGIN), 0, 1);
    return this.period.from + fraction * (this.period.to - this.period.from);
  }

  bindButtons() {
    const moves = { "zoom-in": [0, 0.5], "zoom-out": [0, 2], earlier: [-0.5, 1], later: [0.5, 1], reset: [0, Infinity] };
    for (const [id, [shift, scale]] of Object.entries(moves)) {
      byId(id).onclick = () => {
        const { from, to } = this.period;
        const toFocus = scale < 1 && this.focus > from && this.focus < to;
        this.zoomTo(toFocus ? this.focus : (from + to) / 2 + shift * (to - from), scale * (to - from));
      };
    }
    byId("all-charts").onchange = () => this.show(this.zoom);
  }

  bindPointer() {
    this.dragStart = null;
    this.area.onpointerdown = (event) => {
      if (event.button !== 0)
        return;
      this.dragStart = this.timeOf(event);
      this.area.setPointerCapture(event.pointerId);
    };
    this.area.onpointermove = (event) => this.move(this.timeOf(event));
    this.area.onpointerup = (event) => this.release(this.timeOf(event));
    this.area.onpointercancel = () => this.endDrag();
    this.area.onpointerleave = (event) => event.pointerType === "mouse" && this.hover(null);
    this.area.ondblclick = () => this.show(null);
  }

  /** @param {number} time */
  move(time) {
    this.hover(time);
    if (this.dragStart === null)
      return;
    const [left, right] = [this.dragStart, time].map((end) => this.xOf(end)).sort((a, b) => a - b);
    Object.assign(byId("selection").style, { left: `${left}px`, width: `${right - left}px` });
    byId("selection").hidden = false;
  }

  /** Ends a drag, or a click. @param {number} time */
  release(time) {
    const start = this.dragStart;
    this.endDrag();
    if (start === null)
      return;
    this.focus = Math.min(start, time);
    if (Math.abs(this.xOf(time) - this.xOf(start)) >= Timeline.LEAST_DRAG)
      this.zoomTo((start + time) / 2, Math.abs(time - start));
    else
      this.drawLog();
    this.hover(time);
  }

  endDrag() {
    this.dragStart = null;
    byId("selection").hidden = true;
  }

  /** A canvas follows neither the style sheet nor the paper, so it is drawn again. */
  bindMedia() {
    const setPrinting = (printing) => {
      document.documentElement.classList.toggle("printing", printing);
      this.draw();
    };
    addEventListener("beforeprint", () => setPrinting(true));
    addEventListener("afterprint", () => setPrinting(false));
    addEventListener("resize", () => this.draw());
    matchMedia("screen and (prefers-color-scheme: dark)").onchange = () => this.draw();
  }

  /** A page that reloads itself keeps its zoom and its choice of charts, if the browser lets it. */
  remember() {
    try {
      if (this.data.running)
        sessionStorage.setItem(this.data.run, JSON.stringify([this.zoom, byId("all-charts").checked]));
    } catch { /* storage is disabled */ }
  }

  /** @returns {?Period} */
  remembered() {
    try {
      const [zoom, all] = JSON.parse(sessionStorage.getItem(this.data.run));
      byId("all-charts").checked = all;
      return this.data.running ? zoom : null;
    } catch {
      return null;
    }
  }
}

const timeline = new Timeline(JSON.parse(byId("timeline-data").textContent));
