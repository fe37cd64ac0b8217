// SPDX-License-Identifier: GPL-2.0-or-later
// Puts the page together once: what went wrong, the lanes, the signs; then lets it be used.

// What went wrong, in crowds of the same kind, each with a link to its moment.
function showViolations() {
  const verdict = document.getElementById("verdict");
  const count = run.violations.length;
  const isUnsafe = run.violations.some((found) => found.unsafe);
  verdict.className = count ? "wrong" : "well";
  verdict.textContent = !count
    ? "✓ All went well: nothing ran twice, and in the end everything ran again."
    : isUnsafe ? `✕ Something happened that must never happen (${count} found)` : `✕ The cluster did not do its work (${count} found)`;
  for (const [meaning, crowd] of Map.groupBy(run.violations, (found) => found.meaning)) {
    const box = element("div");
    if (meaning) box.append(element("strong", meaning));
    const entries = crowd.map((found) => {
      const number = run.violations.indexOf(found) + 1;
      const entry = element("li");
      const link = element("a", `✕ ${number} at ${clock(found.at, 3)}: ${found.text}`, { href: `#at=${found.at / 1e6}` });
      // Also when it is the link that was followed last.
      link.addEventListener("click", () => setTimeout(followLink));
      entry.append(link);
      return entry;
    });
    const list = element("ul");
    list.append(...entries.slice(0, 3));
    box.append(list);
    if (entries.length > 3) {
      const rest = element("details");
      rest.append(element("summary", `${entries.length - 3} more`), ...entries.slice(3));
      box.append(rest);
    }
    document.getElementById("violations").append(box);
  }
}

function showLanes() {
  for (const lane of run.lanes) {
    const isNode = run.nodes.includes(lane.name);
    const names = element("div", undefined, { className: "names" });
    names.style.paddingTop = `${FLAGS}px`;
    lane.rows.forEach((row, index) => {
      const isFirst = isNode && index === 0;
      const name = element("div", isFirst ? lane.name : row.name, { className: isFirst ? "node" : "", title: row.name });
      name.style.height = `${row.lines * LINE}px`;
      names.append(name);
    });
    lane.height = lane.rows.reduce((sum, row) => sum + row.lines * LINE, FLAGS);
    lane.canvas = element("canvas", undefined, { role: "img", ariaLabel: `${lane.name}: what happened, also told below in words` });
    lane.canvas.style.height = `${lane.height}px`;
    watchPointer(lane.canvas, (event) => chooseAt(lane, event));
    watchWheel(lane.canvas, false);
    const box = element("div", undefined, { className: "lane" });
    box.append(names, lane.canvas);
    document.getElementById("lanes").append(box);
  }
}

function showLegend() {
  const legend = document.getElementById("legend");
  legend.replaceChildren();
  for (const kind of Object.values(KINDS)) {
    const entry = element("li");
    const canvas = element("canvas");
    entry.append(canvas, element("span", kind.means));
    legend.append(entry);
    drawItem(prepare(canvas, LINE), kind, [1, 1, 54, LINE - 2], "", 54);
  }
}

// A link to a moment: #at=81.023, in seconds.
function followLink() {
  const seconds = parseFloat(location.hash.replace("#at=", ""));
  if (!location.hash.startsWith("#at=") || Number.isNaN(seconds)) return;
  const at = Math.min(Math.max(seconds * 1e6, 0), run.end);
  const found = run.violations.filter((violation) => Math.abs(violation.at - at) < 1);
  const items = events.filter((item) => Math.abs(item.from - at) < 1);
  goTo(at, 40e6);
  choose(items, at);
  if (found.length) {
    document.getElementById("here").prepend(...found.map((violation) => element("p", `✕ ${violation.meaning}\n${violation.text}`)));
  }
  document.getElementById("picture").scrollIntoView();
}

function watchButtons() {
  const acts = { back: () => move(-0.5), forth: () => move(0.5), closer: () => zoom(0.5, chosen.at ?? undefined), wider: () => zoom(2), whole: () => show(0, run.end) };
  for (const [name, act] of Object.entries(acts)) document.getElementById(name).addEventListener("click", act);
  const axis = document.getElementById("axis");
  watchWheel(axis, true);
  // The strip above the times is the whole run.
  axis.addEventListener("pointerdown", (event) => {
    const bounds = axis.getBoundingClientRect();
    const at = ((event.clientX - bounds.left) / view.width) * run.end;
    const half = (view.to - view.from) / 2;
    if (event.clientY - bounds.top < 14) show(at - half, at + half);
  });
}

function start() {
  document.title = run.title;
  document.getElementById("title").textContent = run.title;
  document.getElementById("summary").textContent = `${run.nodes.length} simulated nodes, ${run.faults} faults, ${length(run.end)} of virtual time.`;
  document.getElementById("plan").textContent = run.plan;
  showViolations();
  showLanes();
  prepareLog();
  readColours();
  watchButtons();
  watchKeys();
  afterMoving.push(redraw, retellStory, () => {
    document.getElementById("range").textContent = `${clock(view.from, 1)} to ${clock(view.to, 1)} (${length(view.to - view.from)})`;
  });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    readColours();
    redraw();
  });
  document.getElementById("help").addEventListener("toggle", showLegend);
  new ResizeObserver(redraw).observe(document.getElementById("lanes"));
  window.addEventListener("scroll", redraw, { passive: true });
  window.addEventListener("hashchange", followLink);
  show(0, run.end);
  tellStory();
  showLogAt(run.violations[0]?.at ?? 0);
  followLink();
  document.documentElement.dataset.ready = "yes";
}

start();
