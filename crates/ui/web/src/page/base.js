// SPDX-License-Identifier: GPL-2.0-or-later
// What everything else on the page is made with. Text is only ever put in as text: there is no way from a name to markup.
"use strict";

const $ = (id) => document.getElementById(id);

// Makes an element: h("button.main", {onclick: f}, "Do it"). Attributes that begin with "on" are listeners; null children are left out.
function h(what, attributes, ...children) {
  const [name, ...classes] = what.split(".");
  const element = document.createElement(name);
  if (classes.length) element.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes || {})) {
    if (value === null || value === undefined || value === false) continue;
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (key === "value") element.value = value;
    else element.setAttribute(key, value === true ? "" : value);
  }
  element.append(...children.flat(9).filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}

const SIGNS = { good: "M5 12.5l4.5 4.5L19 7.5", busy: "M12 6v6l4 2.5", warn: "M12 6v8M12 18v.1", bad: "M12 6v8M12 18v.1" };

function sign(tone) {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  svg.setAttribute("viewBox", "0 0 24 24");
  const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
  path.setAttribute("d", SIGNS[tone]);
  svg.append(path);
  return h(`div.sign.${tone}`, { "aria-hidden": "true" }, svg);
}

const word = (tone, text, title) => h(`span.word.${tone}`, { title }, text);
const dot = (tone) => h(`span.dot.${tone}`, { "aria-hidden": "true" });

// Draws a part of the page anew if what it is made of has changed, and leaves the keyboard where it was.
const drawn = new Map();
function part(id, from, make) {
  const signature = JSON.stringify(from);
  if (drawn.get(id) === signature) return;
  drawn.set(id, signature);
  const place = $(id);
  const active = place.contains(document.activeElement) ? document.activeElement : null;
  const key = active && active.dataset.key;
  const selection = active && active.selectionStart;
  place.replaceChildren(...[make()].flat(9).filter(Boolean));
  const again = key && [...place.querySelectorAll("[data-key]")].find((element) => element.dataset.key === key);
  if (again) {
    again.focus({ preventScroll: true });
    if (typeof selection === "number" && again.setSelectionRange) again.setSelectionRange(selection, selection);
  }
}

// Names as people count: node2 before node10.
const order = new Intl.Collator("en", { numeric: true }).compare;
const sorted = (object) => Object.keys(object || {}).sort(order).map((name) => object[name]);
const count = (number, one, many) => `${number.toLocaleString("en")} ${number === 1 ? one : many || one + "s"}`;
const list = (names, most = 6) => {
  const shown = names.slice(0, most);
  if (names.length > most) return `${shown.join(", ")} and ${names.length - most} more`;
  return shown.length > 1 ? `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}` : shown.join("");
};
const clock = (ms, seconds = true) =>
  new Date(ms).toLocaleTimeString("en-GB", seconds ? {} : { hour: "2-digit", minute: "2-digit" });
const day = (ms) => new Date(ms).toLocaleDateString("en-GB", { weekday: "long", day: "numeric", month: "long" });
// A moment as reports have it: "2026-12-20 21:39:31.745906Z".
const moment = (text) => Date.parse(text.replace(" ", "T").replace(/(\.\d{3})\d*/, "$1"));
const duration = (ms) => (ms < 950 ? `${Math.max(0.1, Math.round(ms / 100) / 10)} s` : ms < 90000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60000)} min`);
// The beginning of a sentence, unless that is somebody's name.
const capital = (text) => (isName(text.split(/[\s:,]/)[0]) ? text : text.charAt(0).toUpperCase() + text.slice(1));

function say(text) {
  const line = h("p", {}, text);
  $("said").append(line);
  setTimeout(() => line.remove(), 6000);
}
