// SPDX-License-Identifier: GPL-2.0-or-later
// The run, and how each kind of item looks. A colour never says anything alone: a sign, a pattern or a word says it, too.
"use strict";

const run = JSON.parse(document.getElementById("run").textContent);
for (const lane of run.lanes) {
  for (const row of lane.rows) {
    row.items = row.items.map(([from, to, kind, label, text]) => ({ from, to, kind, label, text, lane, row }));
  }
}

// Layer 0 are bars, 1 what lies over them, 2 what must not be overlooked.
const KINDS = {
  up: { tone: "green", means: "the machine runs its cluster software" },
  off: { tone: "grey", hatched: true, means: "it has no power" },
  idle: { tone: "grey", dashed: true, means: "it has power, but its cluster software is stopped" },
  still: { tone: "violet", hatched: true, sign: "‖", means: "the node is suspended" },
  cut: { tone: "amber", dashed: true, sign: "≠", means: "it is cut off from half of the others or more" },
  leads: { tone: "violet", sign: "◆", means: "it is DC: it decides for the cluster" },
  runs: { tone: "blue", means: "a resource runs there" },
  promoted: { tone: "blue", thick: true, sign: "★", means: "a resource runs there, promoted" },
  action: { tone: "blue", layer: 1, means: "an agent at work: start, stop, promote, demote" },
  failed: { tone: "red", layer: 2, sign: "✕", means: "a resource or an agent failed" },
  fault: { tone: "amber", sign: "▼", means: "done to the cluster" },
  mended: { tone: "green", sign: "▲", means: "all faults are repaired: the cluster must settle" },
  lost: { tone: "amber", sign: "−", means: "a node is a member no more" },
  member: { tone: "green", sign: "+", means: "a node is a member" },
  quorum: { tone: "green", sign: "◕", means: "quorum: more than half of the nodes are together" },
  noquorum: { tone: "red", sign: "◔", means: "quorum is lost" },
  election: { tone: "violet", sign: "?", means: "election of a DC" },
  fenced: { tone: "green", sign: "✓", means: "a node was fenced: it is off, for sure" },
  unfenced: { tone: "red", sign: "✕", means: "a node could not be fenced" },
  lie: { tone: "red", thick: true, sign: "!", means: "the power switch did not do what it said" },
  sent: { tone: "grey", layer: 1, means: "its daemons send messages to other nodes" },
  plan: { tone: "grey", sign: "→", means: "what the DC set out to do" },
};

// Moments are microseconds since the beginning.
function clock(at, digits = 0) {
  const seconds = at / 1e6;
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  const scale = 10 ** digits;
  const rest = (Math.floor((seconds % 60) * scale + 1e-6) / scale).toFixed(digits).padStart(digits ? digits + 3 : 2, "0");
  return hours ? `${hours}:${String(minutes).padStart(2, "0")}:${rest}` : `${minutes}:${rest}`;
}

function length(micros) {
  const seconds = micros / 1e6;
  if (seconds < 1) return `${+(seconds * 1e3).toPrecision(3)} ms`;
  if (seconds < 60) return `${+seconds.toPrecision(3)} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 60 ? `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

// An element with text in it. Nothing of a run is ever read as markup.
function element(name, text, properties = {}) {
  const made = Object.assign(document.createElement(name), properties);
  if (text !== undefined) made.textContent = text;
  return made;
}
