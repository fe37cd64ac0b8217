// SPDX-License-Identifier: GPL-2.0-or-later
// What if: every change shows what it would do, and is then made, or not.

const TITLES = {
  move: (wish) => `Move ${wish.resource} to ${wish.node}`,
  ban: (wish) => `Keep ${wish.resource} off ${wish.node}`,
  clear: (wish) => `Forget moves and bans of ${wish.resource}`,
  cleanup: (wish) => `Forget failures of ${wish.resource}`,
  start: (wish) => `Start ${wish.resource}`,
  stop: (wish) => `Stop ${wish.resource}`,
  standby: (wish) => `Put ${wish.node} in standby`,
  online: (wish) => `End the standby of ${wish.node}`,
  maintenance: (wish) => `Maintenance on ${wish.node}`,
  ready: (wish) => `End the maintenance of ${wish.node}`,
  "maintenance-all": () => "Maintenance of the whole cluster",
  "ready-all": () => "End the maintenance of the cluster",
  edit: () => "Change the configuration",
};

function deedButton(label, wish, style) {
  return h(`button${style ? `.${style}` : ""}`, { "data-key": `${wish.deed} ${wish.resource || ""} ${wish.node || ""}`, "data-deed": wish.deed, onclick: () => plan(wish) }, label);
}

async function plan(wish, title = TITLES[wish.deed](wish)) {
  const dialog = $("plan");
  const show = (...content) => dialog.replaceChildren(h("form", { method: "dialog", onsubmit: (event) => event.preventDefault() }, h("h2", { id: "plan-title" }, `${title}?`), ...content.flat(9).filter(Boolean)));
  const close = (label) => h("button", { type: "button", onclick: () => dialog.close() }, label);
  show(h("p.soft", {}, "Working out what this would do …"), h("footer", {}, close("Not now")));
  if (!dialog.open) dialog.showModal();
  let planned;
  try {
    planned = await ask("/api/v1/plan", wish);
    if (!planned.report.plan) throw new Error(((planned.report.status.errors || {}).error || ["No plan could be made."]).join(" "));
  } catch (error) {
    return show(h("div.sum.bad", {}, h("b", {}, "This cannot be done"), error.message), h("footer", {}, close("Close")));
  }
  const go = h("button.main", { type: "button", "data-deed": "do" }, "Do it");
  go.onclick = async () => {
    go.disabled = true;
    go.textContent = "Doing it …";
    try {
      const done = await ask("/api/v1/do", { ...wish, configuration: planned.configuration });
      if (!done.ok) throw new Error(done.said.trim() || `The command ended with ${done.code}.`);
      dialog.close();
      say(`Done: ${title}`);
      if (wish.deed === "edit") edited();
    } catch (error) {
      show(h("div.sum.bad", {}, h("b", {}, "It was not done"), error.message), h("footer", {}, close("Close"), error.status === 409 && h("button.main", { type: "button", onclick: () => plan(wish, title) }, "Plan again")));
    }
  };
  show(drawPlan(planned), h("footer", {}, close("Not now"), seen.me && seen.me["read-only"] ? h("p.soft", {}, "This page only shows the cluster.") : go));
  (seen.me && seen.me["read-only"] ? dialog.querySelector("button") : go).focus();
}

const FATES = { stopped: "bad", moved: "warn", restarted: "warn", demoted: "warn", "migrated live": "busy", reloaded: "busy", started: "good", promoted: "good" };

function drawPlan({ report, took, command }) {
  const found = report.plan;
  const outcomes = found.resource || [];
  const mine = outcomes.filter((outcome) => !outcome.anyway && outcome.fate !== "untouched");
  const anyway = outcomes.filter((outcome) => outcome.anyway && outcome.fate !== "untouched");
  const fenced = (found.fenced || []).filter((node) => !node.anyway);
  const hurt = mine.filter((outcome) => outcome.interrupts);
  const known = (outcome) => took[outcome.id] || {};
  const time = hurt.reduce((sum, outcome) => sum + (known(outcome)["stop-ms"] || 0) + (outcome.fate === "stopped" ? 0 : known(outcome)["start-ms"] || 0), 0);
  const back = hurt.filter((outcome) => outcome.fate !== "stopped");
  const sum = !found.complete
    ? ["bad", "The cluster would not come to rest", "It would go on changing things. Think again before you do this."]
    : fenced.length
      ? ["bad", `${list(fenced.map((node) => node.node))} would lose power`, fenced.map((node) => node.reason).join("; ")]
      : hurt.length && !back.length
        ? ["warn", `${list(hurt.map((outcome) => outcome.id))} ${hurt.length > 1 ? "stop" : "stops"}`, "and will not be there for anybody until started again."]
        : hurt.length
          ? ["warn", "Service is interrupted", time ? `For about ${duration(time)}: so long it took before to stop and start ${hurt.length > 1 ? "these" : "it"}.` : "How long it takes is not known: it was not done before."]
          : ["good", "No service is interrupted", mine.length ? "" : "Nothing has to be done for it."];
  const row = (outcome) => {
    const from = (outcome.from || []).map((place) => place.node).join(", ");
    const to = (outcome.to || []).map((place) => place.node).join(", ");
    return h("li", {}, word(FATES[outcome.fate] || "", outcome.fate), h("span", {}, h("b", {}, outcome.id), " ", from && to && from !== to ? `${from} → ${to}` : from || to ? `on ${from || to}` : ""));
  };
  const untouched = outcomes.length - mine.length - anyway.length;
  return [
    h(`div.sum.${sum[0]}`, {}, h("b", {}, sum[1]), sum[2]),
    mine.length ? h("ul.fates", {}, mine.slice(0, 40).map(row), mine.length > 40 && h("li", {}, `and ${mine.length - 40} more`)) : null,
    untouched && mine.length ? h("p.soft", {}, `${count(untouched, "other stays as it is", "others stay as they are")}.`) : null,
    anyway.length ? h("div", {}, h("h3", {}, "Going to happen anyway"), h("ul.fates", {}, anyway.slice(0, 20).map(row))) : null,
    (found["held-back"] || []).map((line) => h("p.soft", {}, capital(line))),
    h("details", {}, h("summary", {}, "Step by step, and the command"),
      h("ol.steps", {}, (found.step || []).slice(0, 100).map((step) => h("li", {}, step))),
      h("pre", {}, command)),
  ];
}
