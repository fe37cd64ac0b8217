// SPDX-License-Identifier: GPL-2.0-or-later
// What happened in the span that is shown, in words and in order: the picture for who reads rather than looks.

const TOLD_MAX = 150;
// Messages, and what agents did well, are in the picture only: they would drown the rest.
const events = run.lanes
  .flatMap((lane) => lane.rows.flatMap((row) => row.items))
  .filter((item) => item.kind !== "action" && item.kind !== "sent")
  .sort((one, other) => one.from - other.from);

function eventElement(item) {
  const button = element("button", undefined, { type: "button" });
  button.append(
    element("time", clock(item.from, 2)),
    element("span", KINDS[item.kind].sign ?? "", { ariaHidden: "true" }),
    element("span", item.text),
  );
  button.classList.toggle("chosen", chosen.items.includes(item));
  button.addEventListener("click", () => choose([item], item.from));
  const entry = element("li");
  entry.append(button);
  return entry;
}

function tellStory() {
  const here = events.filter((item) => item.from >= view.from && item.from <= view.to);
  const told = here.slice(0, TOLD_MAX);
  document.getElementById("events").replaceChildren(...told.map(eventElement));
  const span = `From ${clock(view.from, 1)} to ${clock(view.to, 1)}`;
  const left = here.length - told.length;
  document.getElementById("story-note").textContent = left
    ? `${span}: the first ${told.length} of ${here.length} events. Zoom in to read the others.`
    : `${span}: ${here.length} events.`;
}

let storyTimer = 0;
function retellStory() {
  clearTimeout(storyTimer);
  storyTimer = setTimeout(tellStory, 120);
}
