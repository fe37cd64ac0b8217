// SPDX-License-Identifier: GPL-2.0-or-later
// The machines of a demo: what happens to machines can be done to them here, and the cluster is told nothing of it.

async function lookAtBench() {
  if (!seen.me || !seen.me.bench) return;
  seen.bench = await ask("/api/v1/bench").catch(() => seen.bench);
  draw();
  clearTimeout(lookAtBench.next);
  lookAtBench.next = setTimeout(lookAtBench, 500);
}

async function pull(node, what, on) {
  try {
    await ask("/api/v1/bench", { node, [what]: on });
  } catch (error) {
    say(error.message);
  }
  lookAtBench();
}

function drawBench() {
  $("bench").hidden = !seen.bench || Boolean(seen.at);
  part("bench", [seen.bench], () => {
    if (!seen.bench) return [];
    const serves = seen.bench["served-by"];
    return [
      h("div.row", {}, h("h3", {}, "Try it out"), h("span.served", { "data-served": serves || "" }, serves ? word("good", `clients are served by ${serves}`) : word("bad", "clients are not served"))),
      h("div.machines", {}, seen.bench.machines.map(({ node, power, cable }) => h("div.machine", {}, h("b", {}, node),
        h("button", { "data-key": `power ${node}`, "aria-pressed": String(power), title: power ? `Power off ${node}` : `Power on ${node}`, onclick: () => pull(node, "power", !power) }, power ? "Cut the power" : "No power"),
        h("button", { "data-key": `cable ${node}`, "aria-pressed": String(cable), title: cable ? `Pull the network cable of ${node}` : `Plug the cable of ${node} in`, onclick: () => pull(node, "cable", !cable) }, cable ? "Pull the cable" : "Unplugged")))),
      h("p.soft.small", {}, "These are demo machines. The cluster is not notified of these faults and must detect them."),
    ];
  });
}
