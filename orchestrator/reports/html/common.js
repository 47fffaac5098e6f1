// SPDX-License-Identifier: MIT
// What the parts of the timeline share. Text from a run enters the page only as textContent.
"use strict";

/**
 * @typedef {{from: number, to: number}} Period  in seconds since the start of the run
 * @typedef {Period & {lane: string, tone: string, label: string}} Span  tone: a class of page.css
 */

/** Pixels to the left and to the right of the time axis; --gutter and --margin in report.css. */
const GUTTER = 60, MARGIN = 8;

/** @param {string} id @returns {HTMLElement} */
function byId(id) {
  return document.getElementById(id);
}

/**
 * Appends a new element.
 * @param {Node} parent @param {string} tag @param {string} [className] @param {string} [text]
 * @returns {HTMLElement}
 */
function add(parent, tag, className = "", text = "") {
  const element = document.createElement(tag);
  element.className = className;
  element.textContent = text;
  return parent.appendChild(element);
}

/** The present value of a color of page.css. @param {string} name */
function color(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

/** @param {number} value @param {number} low @param {number} high */
function clamp(value, low, high) {
  return Math.min(Math.max(value, low), high);
}

/** 0 at the start of the period, and 1 at its end. @param {Period} period @param {number} time */
function fractionOf(period, time) {
  return (time - period.from) / (period.to - period.from);
}

/** @param {Period} a @param {Period} b */
function overlaps(a, b) {
  return a.to >= b.from && a.from <= b.to;
}

/** Round times for an axis that is so many pixels wide. @param {Period} period @param {number} width */
function ticksOf(period, width) {
  const rough = (period.to - period.from) / Math.max(width / 70, 2);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= rough);
  const ticks = [];
  for (let i = Math.ceil(period.from / step); i * step <= period.to; i++)
    ticks.push(Number((i * step).toFixed(3)));
  return ticks;
}
