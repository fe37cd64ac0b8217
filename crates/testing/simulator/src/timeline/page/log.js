// SPDX-License-Identifier: GPL-2.0-or-later
// The log around a moment, filtered by node, daemon, level and word.

const log = run.log;
log.moments.reduce((last, since, index) => (log.moments[index] = last + since), 0);
const around = { at: 0, before: 40, after: 40 };
const filter = Object.fromEntries(
  ["node", "daemon", "level", "word"].map((name) => [name, document.getElementById(`log-${name}`)]),
);

function option(value, text) {
  return element("option", text, { value });
}

function prepareLog() {
  filter.node.append(option("", "all"), ...run.nodes.map((name, index) => option(index + 1, name)));
  filter.daemon.append(option("", "all"), ...log.daemons.map((name, index) => option(index, name)), option(7, "the world"));
  filter.level.append(...log.levels.map((name, index) => option(index, index ? `${name} and worse` : name)));
  filter.level.value = log.levels.indexOf("notice");
  Object.values(filter).forEach((input) => input.addEventListener("input", showLog));
  for (const [name, side] of [["earlier", "before"], ["later", "after"]]) {
    document.getElementById(`log-${name}`).addEventListener("click", () => {
      around[side] += 100;
      showLog();
    });
  }
  const [kept, total] = [log.texts.length, log.total];
  const [before, after] = log.around;
  document.getElementById("log-note").textContent = log.missing.length
    ? `This page has ${kept.toLocaleString("en")} of the run's ${total.toLocaleString("en")} lines. Left out: those of level ` +
      `${log.missing.join(" and ")}, except from ${before} s before to ${after} s after what went wrong. The simulator's --replay shows all.`
    : `This page has all ${total.toLocaleString("en")} lines of the run.`;
}

function isWanted(index) {
  const origin = log.origins[index];
  const word = filter.word.value.toLowerCase();
  return (
    (origin & 7) <= filter.level.value &&
    (!filter.node.value || origin >> 6 === +filter.node.value) &&
    (!filter.daemon.value || ((origin >> 3) & 7) === +filter.daemon.value) &&
    (!word || log.texts[index].toLowerCase().includes(word))
  );
}

// The first line at or after a moment.
function lineAt(at) {
  let [low, high] = [0, log.moments.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (log.moments[middle] < at) low = middle + 1;
    else high = middle;
  }
  return low;
}

function lineElement(index) {
  const origin = log.origins[index];
  const daemon = log.daemons[(origin >> 3) & 7]?.replace("pacemaker-", "");
  const level = log.levels[origin & 7];
  const from = `${clock(log.moments[index], 3)} ${run.nodes[(origin >> 6) - 1]} ${daemon ? `${daemon} ${level}: ` : ""}`;
  const line = element("li", undefined, { className: level });
  line.append(element("span", from, { className: "from" }), log.texts[index]);
  return line;
}

function showLog() {
  const lines = document.getElementById("lines");
  const middle = lineAt(around.at);
  const [earlier, later] = [[], []];
  let first = middle;
  while (first > 0 && earlier.length < around.before) if (isWanted(--first)) earlier.unshift(first);
  let next = middle;
  for (; next < log.texts.length && later.length < around.after; next++) if (isWanted(next)) later.push(next);
  const moment = element("li", `— ${clock(around.at, 3)} —`, { className: "moment" });
  lines.replaceChildren(...earlier.map(lineElement), moment, ...later.map(lineElement));
  if (!earlier.length && !later.length) lines.append(element("li", "No line has all that."));
  document.getElementById("log-earlier").disabled = first === 0;
  document.getElementById("log-later").disabled = next === log.texts.length;
  lines.scrollTop = moment.offsetTop - lines.offsetTop - lines.clientHeight / 3;
}

function showLogAt(at) {
  Object.assign(around, { at, before: 40, after: 40 });
  showLog();
}
