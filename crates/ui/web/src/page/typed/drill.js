// SPDX-License-Identifier: GPL-2.0-or-later
// The report of `systole drill`, as a matrix of faults and services. It queries fence devices, so it runs only on request.

/** Maximum columns for services. Those that stay down come first. */
const DRILL_SERVICES_MAX = 30;

/** @type {Record<Readiness, Tone>} */
const READINESS_TONES = { ready: "good", unknown: "warn", "not-ready": "bad" };

const drillState = { isRunning: false, at: 0, revision: seen.revision, report: /** @type {Drill | null} */ (null), error: "" };

async function runDrill() {
  if (drillState.isRunning) return;
  Object.assign(drillState, { isRunning: true, revision: seen.revision, report: null, error: "" });
  draw();
  const result = await ask("/api/v1/drill").then(({ drill }) => ({ report: drill }), (error) => ({ error: error.message }));
  Object.assign(drillState, result, { isRunning: false, at: Date.now() });
  draw();
}

function drawDrill() {
  const { isRunning, at, revision, report, error } = drillState;
  const isStale = revision !== seen.revision;
  const faults = report?.fault ?? [];
  const explained = faults.filter((fault) => fault.finding);
  part("drill", [isRunning, at, isStale], () => [
    h("div", {},
      h("div.head.spread", {}, h("h2", {}, "Would it fail over?"),
        h("button.main", { "data-key": "drill", onclick: runDrill }, isRunning ? "Checking the nodes …" : "Run the drill")),
      h("p.soft.small", { role: "status" }, report
        ? `Drilled at ${clock(at)}.${isStale ? " The cluster has changed since." : ""}`
        : "The drill simulates each single fault of the present cluster, and checks the nodes and fence devices. It changes nothing.")),
    error && placeholder(error),
    report?.finding?.map(({ reason }) => h("p.sum.warn", {}, capital(reason))),
    faults.length > 0 && drillMatrix(faults),
    explained.length > 0 && h("ul.card.reasons", {}, explained.map((fault) => h("li", {}, h("h3", {}, faultName(fault)), fault.finding?.map(drillFinding)))),
  ]);
}

/** @param {DrillFault} fault */
function faultName({ kind, name, node }) {
  return `${capital(kind.replace("-", " "))} ${name}${node ? ` on ${node}` : ""}`;
}

/** @param {Readiness} result */
function readinessWord(result) {
  return word(READINESS_TONES[result], result.replace("-", " "));
}

/** @param {DrillFinding} finding */
function drillFinding({ result, reason, remedy }) {
  return h("p.small", {}, result === "ready" ? word("", "note") : readinessWord(result), ` ${reason}. `, remedy && h("span.soft", {}, `Remedy: ${remedy}.`));
}

/** @param {DrillFault[]} faults */
function drillMatrix(faults) {
  /** @type {(service: DrillService) => string} */
  const column = ({ id, promoted }) => (promoted ? `${id} (promoted)` : id);
  const services = faults.flatMap((fault) => fault.service ?? []).sort((a, b) => Number(b.down) - Number(a.down) || order(column(a), column(b)));
  const all = [...new Set(services.map(column))];
  const columns = all.slice(0, DRILL_SERVICES_MAX);
  /** @type {(service?: DrillService) => Child} */
  const cell = (service) => service && (service.down ? word("bad", "down") : list((service.to ?? []).map(({ node }) => node), 3));
  /** @type {(fault: DrillFault) => Child} */
  const time = ({ detection_ms: detection, recovery_ms: recovery }) => detection !== undefined && recovery !== undefined && `${Math.ceil((detection + recovery) / 1000)} s`;
  return h("div.card", {},
    h("div.matrix", { tabindex: 0, role: "region", "aria-label": "Faults and services" }, h("table", {},
      h("thead", {}, h("tr", {}, ["If this fails", "Result", "About", ...columns].map((text) => h("th", { scope: "col" }, text)))),
      h("tbody", {}, faults.map((fault) => h("tr", {},
        h("th", { scope: "row" }, faultName(fault)),
        h("td", {}, readinessWord(fault.result)),
        h("td", {}, time(fault)),
        columns.map((name) => h("td", {}, cell(fault.service?.find((service) => column(service) === name))))))))),
    h("p.soft.small", {}, "A cell names the nodes that would run the service afterwards. ",
      all.length > columns.length && `${all.length - columns.length} more services are not shown.`));
}
