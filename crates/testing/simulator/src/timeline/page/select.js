// SPDX-License-Identifier: GPL-2.0-or-later
// Choosing something: by a click, a key, or a link to its moment. Also moving about with pointer, wheel and keys.

const chosen = { at: null, items: [] };

// Tells what something is, and shows the log around it.
function choose(items, at) {
  Object.assign(chosen, { at, items });
  const here = document.getElementById("here");
  const [first, ...others] = items;
  const head = element("strong", first ? `${clock(first.from, 3)}${first.to > first.from ? `, for ${length(first.to - first.from)}` : ""}` : clock(at, 3));
  const sign = first && KINDS[first.kind].sign;
  here.replaceChildren(head, element("p", first ? `${sign ? `${sign} ` : ""}${first.text}` : "Nothing is drawn here. The log shows what was said around this moment."));
  if (others.length) {
    const list = element("ul", undefined, { className: "also" });
    list.append(element("li", `In the same place, ${others.length} more:`));
    list.append(...others.slice(0, 12).map((item) => element("li", `${clock(item.from, 3)} ${item.text}`)));
    here.append(list);
  }
  here.scrollTop = 0;
  showLogAt(at);
  redraw();
  retellStory();
}

function chooseAt(lane, event) {
  const bounds = lane.canvas.getBoundingClientRect();
  const [x, y] = [event.clientX - bounds.left, event.clientY - bounds.top];
  const reach = event.pointerType === "touch" ? 8 : 3;
  const hit = (box) => x >= box.left - reach && x <= box.right + reach && y >= box.top && y <= box.top + LINE;
  // What was drawn last lies above.
  const items = lane.boxes.filter(hit).reverse().flatMap((box) => box.items);
  // In a long bar it is the place that counts, otherwise what is there.
  const at = toTime(x);
  const isInside = items.every((item) => at > item.from && at < item.to && toX(item.to) - toX(item.from) > 24);
  choose(items, isInside ? at : items[0].from);
}

function chooseNext(direction) {
  const now = chosen.at ?? view.from;
  const index = chosen.items.length ? events.indexOf(chosen.items[0]) : -1;
  const next = index >= 0 ? events[index + direction]
    : direction > 0 ? events.find((item) => item.from >= now) : events.findLast((item) => item.from < now);
  if (!next) return;
  goTo(next.from);
  choose([next], next.from);
}

// A click chooses, a drag moves.
function watchPointer(canvas, act) {
  let start = null;
  canvas.addEventListener("pointerdown", (event) => {
    start = { x: event.clientX, from: view.from, to: view.to, moved: false };
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    if (!start) return;
    const by = event.clientX - start.x;
    start.moved ||= Math.abs(by) > 5;
    const time = (by / view.width) * (start.to - start.from);
    if (start.moved) show(start.from - time, start.to - time);
  });
  canvas.addEventListener("pointerup", (event) => {
    if (start && !start.moved) act(event);
    start = null;
  });
  canvas.addEventListener("pointercancel", () => (start = null));
}

function watchWheel(canvas, always) {
  canvas.addEventListener("wheel", (event) => {
    const sideways = event.shiftKey ? event.deltaY || event.deltaX : event.deltaX;
    if (always || event.ctrlKey || event.metaKey) {
      zoom(Math.exp(event.deltaY * 0.002), toTime(event.clientX - canvas.getBoundingClientRect().left));
    } else if (Math.abs(sideways) > Math.abs(event.shiftKey ? 0 : event.deltaY)) {
      move(sideways / view.width);
    } else return;
    event.preventDefault();
  }, { passive: false });
}

const KEYS = {
  ArrowLeft: () => move(-0.2),
  ArrowRight: () => move(0.2),
  "+": () => zoom(0.5, chosen.at ?? undefined),
  "=": () => zoom(0.5, chosen.at ?? undefined),
  "-": () => zoom(2),
  0: () => show(0, run.end),
  n: () => chooseNext(1),
  p: () => chooseNext(-1),
};

function watchKeys() {
  document.addEventListener("keydown", (event) => {
    const isTyping = event.target.closest?.("input, select, #lines");
    if (isTyping || event.ctrlKey || event.altKey || event.metaKey || !KEYS[event.key]) return;
    KEYS[event.key]();
    event.preventDefault();
  });
}
