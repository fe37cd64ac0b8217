// SPDX-License-Identifier: GPL-2.0-or-later
// Which span of time is shown, and where a moment is in it.

const NARROWEST = 2000; // microseconds
const view = { from: 0, to: run.end, width: 1 };
const afterMoving = []; // what has to be done when another span is shown

const toX = (at) => ((at - view.from) / (view.to - view.from)) * view.width;
const toTime = (x) => view.from + (x / view.width) * (view.to - view.from);

// Shows a span, as far as the run has it.
function show(from, to) {
  const span = Math.min(Math.max(to - from, NARROWEST), run.end);
  view.from = Math.min(Math.max(from, 0), run.end - span);
  view.to = view.from + span;
  afterMoving.forEach((act) => act());
}

function zoom(factor, around = (view.from + view.to) / 2) {
  show(around - (around - view.from) * factor, around + (view.to - around) * factor);
}

function move(part) {
  const by = (view.to - view.from) * part;
  show(view.from + by, view.to + by);
}

// Shows a moment with what led to it, from no farther than so many microseconds.
function goTo(at, widest = Infinity) {
  const span = Math.min(view.to - view.from, widest);
  if (at < view.from || at > view.to || span < view.to - view.from) show(at - span * 0.6, at + span * 0.4);
}
