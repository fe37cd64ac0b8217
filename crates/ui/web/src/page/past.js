// SPDX-License-Identifier: GPL-2.0-or-later
// What happened: the decisions that the scheduler has saved, fencing, and the log. Any moment can be opened as if it were now.

const past = { moments: [], stories: new Map(), lines: [], log: false, loading: false, end: false, error: null };

async function loadPast(older) {
  if (past.loading) return;
  past.loading = true;
  try {
    const before = older && past.moments.length ? past.moments.at(-1).at : undefined;
    const [moments, journal] = await Promise.all([
      ask(query("/api/v1/moments", { before, count: 30, at: null })),
      older ? { lines: past.lines } : ask("/api/v1/journal?count=400").catch(() => ({ lines: [] })),
    ]);
    const known = new Set(older ? past.moments.map((moment) => moment.name) : []);
    past.moments = [...(older ? past.moments : []), ...moments.moments.filter((moment) => !known.has(moment.name))];
    past.end = moments.moments.length < 30;
    past.lines = journal.lines;
    past.error = null;
  } catch (error) {
    past.error = error.message;
  }
  past.loading = false;
  draw();
  // What each of them was about takes some thinking: one after the other, newest first.
  for (const moment of past.moments) {
    if (route.path !== "history/transitions" || past.stories.has(moment.name)) continue;
    const told = await ask(`/api/v1/explain?tries=0&at=${encodeURIComponent(moment.name)}`).catch((error) => ({ error: error.message }));
    past.stories.set(moment.name, told.overview || { error: told.error || "The scheduler input cannot be read." });
    draw();
  }
}

const PLANNED = { starts: "to be started", moves: "to be moved", stops: "to be stopped", restarts: "to be restarted", migrates: "to be moved live", shrinks: "to run on fewer nodes", "changes-role": "to change its role" };

// What was to be done at a moment, in lines.
function story(overview) {
  // These nodes could run nothing, for whatever reason; fencing itself is in the fencer's history.
  const nodes = (overview.node || []).map((node) => ["off", `Node ${node.name}: ${node.reason}`]);
  const groups = new Map();
  for (const item of overview.resource || []) {
    if (!(item.outlook in PLANNED)) continue;
    const key = JSON.stringify([PLANNED[item.outlook], where(item.now), where(item.next), item.cause || ""]);
    groups.set(key, [...(groups.get(key) || []), item.id]);
  }
  return [...nodes, ...[...groups].map(([key, names]) => {
    const [verb, from, to, cause] = JSON.parse(key);
    const way = from === to ? (to === "nowhere" ? "" : ` on ${to}`) : from === "nowhere" ? ` on ${to}` : to === "nowhere" ? ` on ${from}` : ` from ${from} to ${to}`;
    return ["busy", `${list(names)} ${names.length > 1 ? "were" : "was"} ${verb}${way}`, cause];
  })];
}

function drawPast() {
  part("past", [past.moments, [...past.stories], past.log, past.log && past.lines, past.error, past.end, seen.state.fencing], () => {
    const entries = [];
    for (const saved of past.moments) {
      const overview = past.stories.get(saved.name);
      const lines = overview && !overview.error ? story(overview) : [];
      if (overview && !overview.error && !lines.length) continue;
      entries.push({ at: saved.at, tone: worst([...lines.map(([tone]) => tone), "off"]), moment: saved, lines: lines.length ? lines : [["off", overview ? overview.error : "…"]] });
    }
    const oldest = past.moments.length ? past.moments.at(-1).at - 60000 : 0;
    for (const event of sorted(seen.state.fencing)) {
      const at = event.completed ? moment(event.completed) : Date.now();
      if (!(at >= oldest)) continue;
      const done = { success: "was fenced", failed: "could not be fenced", pending: "is being fenced" }[event.status] || event.status;
      entries.push({ at, tone: "bad", lines: [["bad", `${event.target} ${done} (${event.action === "off" && event["self-fencing"] ? "self-fencing instead of off" : event.action})${event.delegate ? `, by ${event.delegate}` : ""}${event["exit-reason"] ? `: ${event["exit-reason"]}` : ""}`]] });
    }
    if (past.log) for (const line of past.lines) entries.push({ at: line.at, tone: "log", lines: [["log", `${line.node} ${line.program.replace("pacemaker-", "")}: ${line.text}`]] });
    entries.sort((a, b) => b.at - a.at);
    let date = "";
    const rows = entries.slice(0, 600).flatMap((entry) => {
      const today = `${day(entry.at)} (${zoneName(entry.at)})`;
      const head = today === date ? null : h("li.day", {}, (date = today));
      return [head, h(`li.${entry.tone}`, {},
        h("time", { datetime: new Date(entry.at).toISOString() }, clock(entry.at)),
        entry.lines.slice(0, 12).map(([, text, why_], index) => h(index ? "div.then" : "span", {}, text, why_ && h("p.soft.small", {}, capital(why_)))),
        entry.lines.length > 12 && h("p.soft", {}, `and ${entry.lines.length - 12} more`),
        entry.moment && h("div", {}, pageLink("Show the status at this time", "status", { at: entry.moment.name }, ".small")))];
    });
    return [
      h("div.head", {}, h("h2", {}, "Transitions"), h("label.check", {}, h("input", { type: "checkbox", "data-key": "log", checked: past.log, onchange: (event) => { past.log = event.target.checked; draw(); } }), "Include log")),
      past.error && h("p.sum.bad", {}, past.error),
      rows.length ? h("ol.times", {}, rows) : h("p.soft", {}, past.loading ? "Loading …" : "No transitions on this node. Scheduler inputs are saved on the node that was DC at the time; open the page there."),
      !past.end && past.moments.length ? h("div", {}, h("button", { "data-key": "older", onclick: () => loadPast(true) }, "Earlier")) : null,
    ];
  });
}

async function openMoment(name) {
  const opened = { name, at: null };
  Object.assign(seen, { at: opened, overview: null, lint: null, fixes: {} });
  endWhy();
  try {
    const data = await ask(query("/api/v1/state", {}));
    if (seen.at !== opened) return;
    setState(data.state);
    opened.at = data.taken * 1000;
    Object.assign(seen, { configuration: data.configuration, trouble: data.trouble, loaded: true });
  } catch (error) {
    say(error.message);
    return setParameters({ at: null }, true);
  }
  draw();
  lookCloser();
}

function backToNow() {
  seen.at = null;
  forgetState();
  endWhy();
  watchCluster();
}

function drawThen() {
  $("then").hidden = !seen.at;
  part("then", [seen.at], () => seen.at ? [h("span", {}, seen.at.at === null ? "Loading …" : `Status as of ${dateAndTime(seen.at.at)}`), h("button.link", { "data-key": "back", onclick: () => go("status", { at: null }) }, "Back to live status")] : []);
}
