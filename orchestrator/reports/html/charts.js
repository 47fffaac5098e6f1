// SPDX-License-Identifier: MIT
// One chart of the timeline. dygraphs writes its legend and labels as HTML, so it gets only numbers.
"use strict";

/**
 * @typedef {object} Line
 * @property {string} label
 * @property {number} color  the N of --series-N
 * @property {?number[]} values  one for each interval
 * @property {?number[]} [lows]  the extremes of each interval, unless they equal the values
 * @property {?number[]} [highs]
 *
 * @typedef {object} ChartData
 * @property {string} title
 * @property {string} unit
 * @property {boolean} logarithmic
 * @property {boolean} floating  its axis need not include 0
 * @property {boolean} notable  false: it is shown only on request
 * @property {number} total  the number of its lines, with those that were left out
 * @property {Line[]} lines
 * @property {string} [note]  what its lines leave out
 *
 * @typedef {{from: number, step: number, list: ChartData[]}} Charts  from and step in seconds
 */

/** @param {number} value */
function shortNumber(value) {
  const [divisor, suffix] = value >= 1e9 ? [1e9, "G"] : value >= 1e6 ? [1e6, "M"] : value >= 1e5 ? [1e3, "k"] : [1, ""];
  return `${Number((value / divisor).toPrecision(6))}${suffix}`;
}

/** A dygraphs ticker: powers of ten, or more if the range has fewer than two. */
function powersOfTen(low, high) {
  const ticks = [];
  const every = Math.ceil(Math.log10(high / low) / 5) || 1;
  for (let power = -3; power <= 9; power += every)
    ticks.push(...(high / low < 20 ? [1, 2, 5] : [1]).map((factor) => factor * 10 ** power));
  return ticks.filter((v) => v >= low && v <= high).map((v) => ({ v, label: shortNumber(v) }));
}

/** A dygraphs plotter: the range of each interval, never narrower than a pixel. */
function plotExtremes({ drawingContext: context, points, plotArea: area, color: stroke }) {
  const width = Math.max(points.length > 1 ? points[1].canvasx - points[0].canvasx : 0, 1.5);
  context.save();
  context.fillStyle = stroke;
  context.globalAlpha = 0.4;
  context.beginPath();
  for (const point of points) {
    const [top, bottom] = [point.y_top, point.y_bottom].map((y) => area.y + y * area.h);
    if (point.yval !== null && Math.abs(bottom - top) >= 1)
      context.rect(point.canvasx - width / 2, Math.min(top, bottom), width, Math.abs(bottom - top));
  }
  context.fill();
  context.restore();
}

/**
 * Chromium prints a canvas by replaying its drawing commands, which leaves a chart empty. Pixels
 * that were put there it prints as they are.
 * @param {HTMLCanvasElement} canvas
 */
function rasterize(canvas) {
  const { width, height } = canvas;
  const copy = Object.assign(document.createElement("canvas"), { width, height }).getContext("2d");
  copy.drawImage(canvas, 0, 0);
  canvas.getContext("2d").putImageData(copy.getImageData(0, 0, width, height), 0, 0);
}

class Chart {
  static LEAST_LOGARITHMIC = 0.001;

  /** @param {HTMLElement} parent @param {ChartData} data @param {Charts} grid @param {Span[]} spans */
  constructor(parent, data, grid, spans) {
    Object.assign(this, { data, grid, spans });
    this.element = add(parent, "figure", "chart");
    const caption = add(this.element, "figcaption");
    add(add(caption, "b", "", data.title), "span", "muted", ` ${data.unit}`);
    this.readouts = data.lines.map((line) => add(add(caption, "span", `key series-${line.color}`, line.label), "output"));
    if (data.total > data.lines.length)
      add(caption, "span", "muted", `only ${data.lines.length} of ${data.total} lines are shown`);
    if (data.note)
      add(caption, "span", "muted omitted", data.note);
    this.canvas = add(this.element, "div", "canvas");
  }

  /** @param {Line} line @param {number} i @returns {?number[]} low, value and high */
  static extent(line, i) {
    return (line.values[i] ?? null) === null ? null : [line.lows, line.values, line.highs].map((list) => (list ?? line.values)[i]);
  }

  /** A point stands in the middle of its interval. */
  rows() {
    const least = this.data.logarithmic ? Chart.LEAST_LOGARITHMIC : -Infinity;
    return this.data.lines[0].values.map((_, i) => [
      this.grid.from + (i + 0.5) * this.grid.step,
      ...this.data.lines.map((line) => Chart.extent(line, i)?.map((value) => Math.max(value, least)) ?? null),
    ]);
  }

  /** Faults and outages; the shortest one is still two pixels wide. */
  drawBands(context, area, graph) {
    context.save();
    for (const span of this.spans.filter(({ lane }) => lane === "fault" || lane === "outage")) {
      const left = graph.toDomXCoord(span.from), width = graph.toDomXCoord(span.to) - left;
      context.fillStyle = color(span.tone);
      context.globalAlpha = width < 4 ? 0.5 : span.lane === "outage" ? 0.16 : 0.1;
      context.fillRect(left, area.y, Math.max(width, 2), area.h);
    }
    context.restore();
  }

  fixedOptions() {
    const { lines, logarithmic, floating } = this.data;
    const y = { axisLabelWidth: GUTTER - 6, pixelsPerLabel: 16, axisLabelFormatter: shortNumber };
    const ticker = (from, to, width) => ticksOf({ from, to }, width).map((v) => ({ v, label: "" }));
    return {
      labels: ["x", ...lines.map((_, i) => `y${i}`)],
      customBars: true, logscale: logarithmic, includeZero: !logarithmic && !floating,
      legend: "never", showLabelsOnHighlight: false, highlightCircleSize: 0, interactionModel: {},
      strokeWidth: 1.5, pointSize: 1.5, pixelRatio: Math.max(devicePixelRatio, 2),
      rightGap: MARGIN, yRangePad: 6, axisTickSize: 3, axisLabelFontSize: 11,
      plotter: [plotExtremes, Dygraph.Plotters.linePlotter],
      underlayCallback: (...parameters) => this.drawBands(...parameters),
      axes: { x: { drawAxis: false, ticker }, y: logarithmic ? { ...y, ticker: powersOfTen } : y },
    };
  }

  /** @param {Period} period */
  draw(period) {
    const options = {
      dateWindow: [period.from, period.to],
      colors: this.data.lines.map((line) => color(`series-${line.color}`)),
      gridLineColor: color("line"), axisLineColor: color("line"),
    };
    this.graph?.resize();
    this.graph?.updateOptions(options);
    this.graph ??= new Dygraph(this.canvas, this.rows(), { ...this.fixedOptions(), ...options });
    if (document.documentElement.classList.contains("printing"))
      this.canvas.querySelectorAll("canvas").forEach(rasterize);
  }

  /** Shows the values at a time in the legend. @param {?number} time */
  read(time) {
    const index = time === null ? -1 : Math.floor((time - this.grid.from) / this.grid.step);
    this.data.lines.forEach((line, i) => {
      const [low, value, high] = Chart.extent(line, index) ?? [];
      const range = high - low > 0.2 * Math.abs(value) ? ` (${low}\u2013${high})` : "";
      this.readouts[i].textContent = time === null ? "" : ` ${value ?? "\u2013"}${range}`;
    });
  }
}
