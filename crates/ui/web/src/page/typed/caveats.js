// SPDX-License-Identifier: GPL-2.0-or-later
// What a preview says besides its actions: new dangers and warnings, lost redundancy, and what it does not know.

/** @typedef {{ certain: boolean, caveat?: { kind: string, text: string }[] }} PlanCaveats */

/** @type {Record<string, string>} */
const CAVEAT_TITLES = { danger: "New danger", redundancy: "Less redundancy", warning: "New warning", uncertain: "Uncertain" };

/** Maximum caveats listed of one kind. */
const CAVEATS_MAX = 10;

/**
 * Returns the tone and the title for a plan without interruptions.
 * @param {PlanCaveats} plan
 */
function calmSummary({ certain, caveat }) {
  return [certain && !caveat ? "good" : "warn", certain ? "No service is interrupted" : "No interruption is predicted, but the plan is uncertain"];
}

/** @param {PlanCaveats} plan */
function drawCaveats({ caveat = [] }) {
  return Object.entries(CAVEAT_TITLES).map(([kind, title]) => {
    const alike = caveat.filter((one) => one.kind === kind);
    return alike.length > 0 && h(`div.sum.${kind === "danger" ? "bad" : "warn"}`, {}, h("b", {}, title),
      alike.slice(0, CAVEATS_MAX).map(({ text }) => h("p", {}, text)),
      alike.length > CAVEATS_MAX && h("p", {}, `and ${alike.length - CAVEATS_MAX} more`));
  });
}
