// SPDX-License-Identifier: GPL-2.0-or-later
// Draws lanes: only those in sight, and of those only what the span has. What would cover each other is drawn as one, and
// remembered as several: `lane.boxes` says what is where.

const LINE = 20; // pixels, as in page.css
const FLAGS = run.violations.length ? 18 : 0; // above each lane, for the signs of what went wrong
const FONT = "12px system-ui, sans-serif";
let colours = {};
let hatches = {};

function readColours() {
  const style = getComputedStyle(document.documentElement);
  colours = new Proxy({}, { get: (known, name) => (known[name] ??= style.getPropertyValue(`--${name}`).trim()) });
  hatches = {};
}

function hatch(ctx, tone) {
  if (!hatches[tone]) {
    const tile = element("canvas", undefined, { width: 7, height: 7 });
    const pen = tile.getContext("2d");
    pen.strokeStyle = colours[`${tone}-line`];
    pen.globalAlpha = 0.45;
    for (const shift of [-7, 0, 7]) {
      pen.moveTo(shift, 7);
      pen.lineTo(shift + 7, 0);
    }
    pen.stroke();
    hatches[tone] = ctx.createPattern(tile, "repeat");
  }
  return hatches[tone];
}

// A canvas of the size it is shown in, sharp on every screen.
function prepare(canvas, height) {
  const sharpness = window.devicePixelRatio || 1;
  const [width, wanted] = [canvas.clientWidth, Math.round(height * sharpness)];
  if (canvas.width !== Math.round(width * sharpness) || canvas.height !== wanted) {
    canvas.width = Math.round(width * sharpness);
    canvas.height = wanted;
  }
  const ctx = canvas.getContext("2d");
  ctx.setTransform(sharpness, 0, 0, sharpness, 0, 0);
  ctx.clearRect(0, 0, width, height);
  ctx.font = FONT;
  ctx.textBaseline = "middle";
  return ctx;
}

const widths = new Map();
function widthOf(ctx, text) {
  if (!widths.has(text)) widths.set(text, ctx.measureText(text).width);
  return widths.get(text);
}

// As much of a text as there is room for.
function fitted(ctx, text, room) {
  if (widthOf(ctx, text) <= room) return text;
  const letters = Math.floor((text.length * (room - 8)) / widthOf(ctx, text));
  return letters < 2 ? "" : `${text.slice(0, letters)}…`;
}

function drawItem(ctx, kind, [x, y, width, height], label, room) {
  const line = colours[`${kind.tone}-line`];
  if (kind.layer === 1) {
    ctx.fillStyle = line;
    ctx.fillRect(x, y + height - 5, width, 5);
    return;
  }
  ctx.fillStyle = colours[kind.tone];
  ctx.fillRect(x, y, width, height);
  if (kind.hatched) {
    ctx.fillStyle = hatch(ctx, kind.tone);
    ctx.fillRect(x, y, width, height);
  }
  ctx.strokeStyle = line;
  ctx.lineWidth = kind.thick ? 2.5 : 1;
  ctx.setLineDash(kind.dashed ? [4, 3] : []);
  if (width > 3) ctx.strokeRect(x + 0.5, y + 0.5, width - 1, height - 1);
  else ctx.strokeRect(x + 0.5, y, 0.01, height);
  ctx.setLineDash([]);
  const text = fitted(ctx, kind.sign ? `${kind.sign} ${label}` : label, room - 8);
  ctx.fillStyle = colours.ink;
  if (text) ctx.fillText(text, x + 4, y + height / 2 + 1);
  else if (kind.sign && room >= 12) ctx.fillText(kind.sign, x + 2, y + height / 2 + 1);
}

// One layer of a row. Where there are several lines, each item takes the first that has room for its label.
function drawRow(ctx, lane, row, top, layer) {
  const last = new Array(row.lines).fill(null);
  for (const item of row.items) {
    const kind = KINDS[item.kind];
    if ((kind.layer ?? 0) !== layer || item.to < view.from || item.from > view.to) continue;
    const x = Math.max(toX(item.from), 0);
    let width = Math.min(toX(item.to), view.width) - x;
    let room = width;
    if (row.lines > 1) {
      const label = widthOf(ctx, `${kind.sign} ${item.label}`) + 10;
      room = Math.max(width, Math.min(label, 330, view.width - x));
      width = Math.max(width, 3);
    } else {
      width = Math.max(width, layer === 2 ? 13 : layer === 1 ? 3 : 1);
      room = width;
    }
    let free = last.findIndex((box) => !box || box.right <= x + (row.lines > 1 ? -3 : 0.5));
    if (free < 0 && row.lines === 1 && width > 2 && layer === 0) free = 0;
    if (free < 0) {
      // No room: it is with the one before it.
      const box = last.reduce((one, other) => (other.right < one.right ? other : one));
      box.items.push(item);
      box.right = Math.max(box.right, Math.min(x + width, view.width));
      if (row.lines > 1) {
        ctx.fillStyle = colours[`${kind.tone}-line`];
        ctx.fillRect(x, top + row.lines * LINE - 4, 2, 4);
      }
      continue;
    }
    const place = [x, top + free * LINE + 1, width, LINE - 2];
    last[free] = { left: x, right: x + Math.max(room, width), top: place[1], items: [item] };
    lane.boxes.push(last[free]);
    drawItem(ctx, kind, place, item.label, room);
  }
}

function drawLane(lane) {
  const ctx = prepare(lane.canvas, lane.height);
  lane.boxes = [];
  drawMoments(ctx, lane.height, false);
  let top = FLAGS;
  for (const row of lane.rows) {
    for (const layer of [0, 1, 2]) drawRow(ctx, lane, row, top, layer);
    top += row.lines * LINE;
  }
  ctx.strokeStyle = colours.ink;
  ctx.lineWidth = 2;
  const boxes = lane.boxes.filter((box) => box.items.includes(chosen.items[0]));
  boxes.forEach((box) => ctx.strokeRect(box.left, box.top, box.right - box.left, LINE - 2));
  drawMoments(ctx, lane.height, true);
}

// What concerns all lanes goes through all of them: faults below, violations and the chosen moment above.
function drawMoments(ctx, height, above) {
  const upright = (at, colour, width, dash) => {
    const x = Math.round(toX(at));
    if (x < -1 || x > view.width + 1) return;
    ctx.strokeStyle = colour;
    ctx.lineWidth = width;
    ctx.setLineDash(dash);
    ctx.beginPath();
    ctx.moveTo(x, 0);
    ctx.lineTo(x, height);
    ctx.stroke();
    ctx.setLineDash([]);
  };
  if (!above) {
    const seen = run.lanes[0].rows[0].items.filter((item) => item.from >= view.from && item.from <= view.to);
    if (seen.length <= 60) seen.forEach((item) => upright(item.from, colours["amber-line"], 1, [2, 4]));
    return;
  }
  let free = -Infinity;
  run.violations.forEach(({ at }, index) => {
    const x = toX(at);
    upright(at, colours["red-line"], 2, []);
    if (x < 0 || x > view.width + 1 || x < free) return;
    const sign = `✕ ${index + 1}`;
    const width = widthOf(ctx, sign) + 8;
    const left = x + width > view.width ? x - width : x;
    ctx.fillStyle = colours["red-line"];
    ctx.fillRect(left, 0, width, 16);
    ctx.fillStyle = colours.paper;
    ctx.fillText(sign, left + 4, 9);
    free = x + width + 2;
  });
  if (chosen.at !== null) upright(chosen.at, colours.ink, 1.5, []);
}

// The times, and above them the whole run with the span that is shown.
function drawAxis() {
  const canvas = document.getElementById("axis");
  const ctx = prepare(canvas, 38);
  const all = (at) => (at / run.end) * view.width;
  ctx.fillStyle = colours.grey;
  ctx.fillRect(0, 2, view.width, 10);
  ctx.fillStyle = colours["amber-line"];
  run.lanes[0].rows[0].items.forEach((item) => ctx.fillRect(all(item.from), 6, 1, 6));
  ctx.fillStyle = colours["red-line"];
  run.violations.forEach(({ at }) => ctx.fillRect(all(at) - 1.5, 0, 3, 14));
  ctx.strokeStyle = colours.ink;
  ctx.lineWidth = 2;
  ctx.strokeRect(all(view.from) + 1, 1, Math.max(all(view.to) - all(view.from) - 2, 2), 12);
  const steps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 15e3, 3e4, 6e4, 12e4, 3e5, 6e5, 9e5, 18e5, 36e5, 72e5];
  const span = view.to - view.from;
  const step = (steps.find((ms) => ((ms * 1e3) / span) * view.width >= 75) ?? 144e5) * 1e3;
  ctx.fillStyle = colours.ink;
  for (let at = Math.ceil(view.from / step) * step; at <= view.to; at += step) {
    const text = clock(at, step < 1e6 ? 3 : 0);
    ctx.fillRect(toX(at), 32, 1, 6);
    if (toX(at) + widthOf(ctx, text) < view.width) ctx.fillText(text, toX(at) + 3, 26);
  }
}

let isDue = false;
function redraw() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    view.width = Math.max(document.getElementById("axis").clientWidth, 1);
    drawAxis();
    for (const lane of run.lanes) {
      const { top, bottom } = lane.canvas.getBoundingClientRect();
      if (bottom > -100 && top < window.innerHeight + 100) drawLane(lane);
    }
  });
}
