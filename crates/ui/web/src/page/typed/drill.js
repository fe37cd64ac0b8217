// SPDX-License-Identifier: GPL-2.0-or-later
// The report of `systole drill`, as a matrix of faults and services. It queries fence devices, so it runs only on request.

/** Maximum columns for services. Those that stay down come first. */
const DRILL_SERVICES_MAX = 30;

/** @type {Record<Readiness, Tone>} */
const READINESS_TONES = { ready: "good", unknown: "warn", "not-ready": "bad" };

/** @type {Record<DrillFault["evidence"], string>} */
const EVIDENCE_WORDS = { planned: "planned only", compared: "compared", ran: "ran there" };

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
  /** @type {(fault: DrillFault) => number} */
  const rank = ({ result }) => ["not-ready", "unknown", "ready"].indexOf(result);
  const faults = [...report?.fault ?? []].sort((a, b) => rank(a) - rank(b));
  const explained = drillProblems(faults);
  part("drill", [isRunning, at, isStale], () => [
    h("div", {},
      h("div.head.spread", {}, h("h2", {}, "Would it fail over?"),
        h("button.main", { "data-key": "drill", onclick: runDrill }, isRunning ? "Checking the nodes …" : "Run the drill")),
      h("p.soft.small", { role: "status" }, report
        ? `Drilled at ${clock(at)}.${isStale ? " The cluster has changed since." : ""}`
        : "The drill simulates each single fault of the present cluster, and checks the nodes and fence devices. It changes nothing.")),
    error && placeholder(error),
    report?.finding?.map(({ reason }) => h("p.sum.warn", {}, capital(reason))),
    explained.length > 0 && h("ul.card.reasons", {}, explained.map(([names, findings]) => h("li", {}, h("h3", {}, names), findings.map(drillFinding)))),
    faults.length > 0 && drillMatrix(faults),
  ]);
}

/**
 * Lists each finding once, under the names of the faults that have it.
 * @param {DrillFault[]} faults
 */
function drillProblems(faults) {
  /** @type {Map<string, { finding: DrillFinding, names: string[] }>} */
  const byReason = new Map();
  for (const fault of faults) {
    for (const finding of fault.finding ?? []) {
      const key = `${finding.result} ${finding.reason}`;
      byReason.set(key, { finding, names: [...byReason.get(key)?.names ?? [], faultName(fault)] });
    }
  }
  /** @type {Map<string, DrillFinding[]>} */
  const byFaults = new Map();
  for (const { finding, names } of byReason.values()) {
    const key = list(names, 3);
    byFaults.set(key, [...byFaults.get(key) ?? [], finding]);
  }
  return [...byFaults];
}

/** @param {DrillFault} fault */
function faultName({ kind, name, node }) {
  return `${capital(kind.replace("-", " "))} ${name}${node ? ` on ${node}` : ""}`;
}

/** @param {Readiness} result */
function readinessWord(result) {
  return word(READINESS_TONES[result], result === "ready" ? "no obstacle found" : result.replace("-", " "));
}

/** @param {DrillFinding} finding */
function drillFinding({ result, reason, remedy, accepted }) {
  const label = result === "ready" ? word("", accepted ? "accepted" : "note") : readinessWord(result);
  const advice = accepted ? `Reason: ${accepted}` : remedy && `Remedy: ${remedy}.`;
  return h("p.small", {}, label, ` ${reason}. `, advice && h("span.soft", {}, advice));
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
      h("thead", {}, h("tr", {}, ["If this fails", "Result", "Evidence", "About", ...columns].map((text) => h("th", { scope: "col" }, text)))),
      h("tbody", {}, faults.map((fault) => h("tr", {},
        h("th", { scope: "row" }, faultName(fault)),
        h("td", {}, readinessWord(fault.result)),
        h("td", {}, EVIDENCE_WORDS[fault.evidence]),
        h("td", {}, time(fault)),
        columns.map((name) => h("td", {}, cell(fault.service?.find((service) => column(service) === name))))))))),
    h("p.soft.small", {}, "A cell names the nodes that would run the service afterwards. ",
      all.length > columns.length && `${all.length - columns.length} more services are not shown.`));
}
