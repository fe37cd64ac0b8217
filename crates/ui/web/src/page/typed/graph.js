// SPDX-License-Identifier: GPL-2.0-or-later
// The dependency graph: a box with live status for each top-level resource, and an arrow for each dependency.

/** Maximum resources and edges drawn. Focusing on a resource shows its part of a larger graph. */
const GRAPH_RESOURCES_MAX = 150;
const GRAPH_EDGES_MAX = 600;

/** Sizes in CSS pixels. `lane` is the height that a long edge takes in a column that it crosses. */
const GRAPH_SIZES = {
  wide: { width: 224, height: 80, columnGap: 72, rowGap: 14, lane: 2 },
  narrow: { width: 146, height: 80, columnGap: 36, rowGap: 10, lane: 2 },
};
const narrowScreen = matchMedia("(max-width: 640px)");
narrowScreen.addEventListener("change", () => draw());

/** @type {WeakMap<Configuration, Dependency[]>} */
const dependencyCache = new WeakMap();

function drawGraph() {
  const { value, error } = currentConfiguration();
  const focus = route.parameters.get("focus");
  const scrolled = [...$("graph").querySelectorAll(".diagram")].map(({ scrollLeft }) => scrollLeft);
  part("graph", [value?.version, error, focus, stamp(), seen.at, narrowScreen.matches], () => (value ? graphContent(value, focus) : placeholder(error)));
  $("graph").querySelectorAll(".diagram").forEach((diagram, index) => { diagram.scrollLeft = scrolled[index] ?? 0; });
}

/**
 * @param {Configuration} configuration
 * @param {string | null} focus Limits the graph to what this resource depends on, and what depends on it.
 */
function graphContent(configuration, focus) {
  const edges = dependencyCache.get(configuration) ?? dependenciesOf(configuration.root);
  dependencyCache.set(configuration, edges);
  const tops = new Map(childElements(childElements(configuration.root, "resources")[0], ...RESOURCE_ELEMENTS).map((top) => [top.id, top]));
  const statuses = new Map(things().map(({ piece }) => [piece.id, piece]));
  const box = (/** @type {string} */ id) => graphBox(/** @type {Element} */ (tops.get(id)), statuses.get(id), id === focus);
  const linked = edgesByResource(edges, ["from", "to"]);

  /** @type {Set<string>[]} */
  const components = [];
  if (focus && tops.has(focus)) {
    components.push(new Set([...reachable(focus, edgesByResource(edges, ["to"])), ...reachable(focus, edgesByResource(edges, ["from"]))]));
  } else {
    const placed = new Set();
    for (const id of tops.keys()) {
      if (!linked.has(id) || placed.has(id)) continue;
      components.push(reachable(id, linked));
      components.at(-1)?.forEach((member) => placed.add(member));
    }
  }
  let room = GRAPH_RESOURCES_MAX;
  let isCut = edges.length === DEPENDENCIES_MAX;
  const diagrams = components.map((component) => {
    const ids = new Set([...component].slice(0, room));
    const inside = ids.size ? edges.filter(({ from, to }) => ids.has(from) && ids.has(to)) : [];
    room -= ids.size;
    isCut ||= ids.size < component.size || inside.length > GRAPH_EDGES_MAX;
    return ids.size > 0 && graphDiagram([...ids], inside.slice(0, GRAPH_EDGES_MAX), box);
  });
  const alone = focus && tops.has(focus) ? [] : [...tops.keys()].filter((id) => !linked.has(id));
  const chooser = h("select", { "data-key": "focus", "aria-label": "Focus on a resource", onchange: (event) => setParameters({ focus: event.target.value }) },
    h("option", { value: "" }, "All resources"),
    [...new Set([...linked.keys(), ...(focus && tops.has(focus) ? [focus] : [])])].sort(order).map((id) => h("option", { value: id, selected: id === focus }, id)));
  return [
    h("div", {},
      h("div.head.spread", {}, h("h2", {}, "Dependencies"), linked.size > 0 && chooser),
      diagrams.length ? graphLegend() : h("p.soft", {}, "No ordering or colocation constraints are configured.")),
    isCut && h("p.sum.warn", {}, "The graph is too large to show in full. Focus on a resource to see its dependencies."),
    diagrams,
    alone.length > 0 && h("section", {}, h("div.head", {}, h("h2", {}, "Without dependencies")),
      h("div.boxes", {}, alone.slice(0, GRAPH_RESOURCES_MAX).map(box)),
      alone.length > GRAPH_RESOURCES_MAX && h("p.more.soft", {}, `and ${alone.length - GRAPH_RESOURCES_MAX} more`)),
  ];
}

/**
 * @param {Element} resource
 * @param {ResourceStatus | undefined} status
 * @param {boolean} isFocus
 */
function graphBox(resource, status, isFocus) {
  const members = [...resource.querySelectorAll("primitive")].map(({ id }) => id);
  const kind = resource.tagName === "primitive" ? agentOf(resource) : [resource.tagName, members.join(" → ")].filter(Boolean).join(": ");
  const title = [resource.id, kind, status && stateWords(status)].filter(Boolean).join("\n");
  return h(`button.box.${status?.tone ?? "off"}`, { "data-key": `box ${resource.id}`, "aria-current": isFocus && "true", title, onclick: () => openWhy(resource.id) },
    h("b", {}, resource.id), h("small", {}, kind), h("small.state", {}, status && stateWords(status)));
}

/**
 * @param {string} name
 * @param {Record<string, string | number>} attributes
 * @param {...(Node | string)} children
 */
function svgElement(name, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value));
  element.append(...children);
  return element;
}

/**
 * Draws a line through points, horizontal at each, with an arrowhead at the last.
 * @param {[number, number][]} points
 * @param {Pick<Dependency, "kind" | "isMandatory">} edge
 * @param {string} title
 */
function graphArrow(points, { kind, isMandatory }, title) {
  const curves = points.slice(1).map(([x, y], before) => {
    const [fromX, fromY] = points[before];
    return `C${(fromX + x) / 2} ${fromY} ${(fromX + x) / 2} ${y} ${x} ${y}`;
  });
  const [x, y] = points[points.length - 1];
  const back = x > points[0][0] ? -8 : 8;
  return svgElement("g", { class: `edge ${kind}${isMandatory ? "" : " optional"}` }, svgElement("title", {}, title),
    svgElement("path", { d: `M${points[0].join(" ")}${curves.join("")}` }),
    svgElement("polygon", { points: `${x},${y} ${x + back},${y - 4} ${x + back},${y + 4}` }));
}

function graphLegend() {
  /** @type {[Dependency["kind"], boolean, string][]} */
  const entries = [["order", true, "ordered before"], ["colocation", true, "placed first; the other runs with it"],
    ["anti-colocation", true, "placed first; the other avoids it"], ["order", false, "thin: optional"]];
  return h("ul.legend", {}, entries.map(([kind, isMandatory, text]) =>
    h("li", {}, svgElement("svg", { width: 36, height: 12, "aria-hidden": "true" }, graphArrow([[0, 6], [35, 6]], { kind, isMandatory }, text)), text)));
}

/**
 * @param {string[]} ids
 * @param {Dependency[]} edges
 * @param {(id: string) => HTMLElement} box
 */
function graphDiagram(ids, edges, box) {
  const { width, height, columnGap, rowGap, lane } = GRAPH_SIZES[narrowScreen.matches ? "narrow" : "wide"];
  const { columns, paths } = layOut(ids, edges);
  const heightOf = (/** @type {Slot} */ slot) => (slot.id === null ? lane : height);
  const heights = columns.map((column) => column.reduce((sum, slot) => sum + heightOf(slot) + rowGap, -rowGap));
  const size = { width: columns.length * (width + columnGap) - columnGap, height: Math.max(...heights) };
  /** @type {Map<Slot, number>} */
  const tops = new Map();
  const canvas = h("div.canvas", {});
  columns.forEach((column, index) => {
    let top = (size.height - heights[index]) / 2;
    for (const slot of column) {
      tops.set(slot, top);
      // The Content Security Policy forbids style attributes, but not the CSS object model.
      if (slot.id !== null) Object.assign(canvas.appendChild(box(slot.id)).style, { left: `${index * (width + columnGap)}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` });
      top += heightOf(slot) + rowGap;
    }
  });
  /** Spreads the edges on one side of a slot over its height, in the order of their other ends. */
  const port = (/** @type {Slot[]} */ slots, /** @type {number} */ index, /** @type {number} */ side) => {
    const slot = slots[index];
    const top = tops.get(slot) ?? 0;
    if (slot.id === null) return top;
    const [end, next] = side > 0 ? [0, 1] : [-1, -2];
    const sharing = paths.map((path) => path.slots).filter((other) => other.at(end) === slot).sort((a, b) => (a.at(next)?.row ?? 0) - (b.at(next)?.row ?? 0));
    return top + height * (sharing.indexOf(slots) + 1) / (sharing.length + 1);
  };
  const arrows = paths.map(({ edge, slots }) => {
    const points = slots.flatMap((slot, index) => {
      const left = slot.column * (width + columnGap);
      /** @type {[number, number][]} */
      const sides = [];
      if (index > 0) sides.push([left, port(slots, index, -1)]);
      if (index < slots.length - 1) sides.push([left + width, port(slots, index, 1)]);
      return sides;
    });
    return graphArrow(slots[0].id === edge.from ? points : points.reverse(), edge, describeConstraint(edge.constraint));
  });
  canvas.prepend(svgElement("svg", { ...size, "aria-hidden": "true" }, ...arrows));
  Object.assign(canvas.style, { width: `${size.width}px`, height: `${size.height}px` });
  const constraints = [...new Set(edges.map(({ constraint }) => constraint))];
  return h("section.card", {}, h("div.diagram", {}, canvas),
    constraints.length > 0 && h("details", {}, h("summary", {}, `Constraints (${constraints.length})`),
      h("ul", {}, constraints.map((one) => h("li", {}, pageLink(describeConstraint(one), isEditable() ? "configuration/constraint" : "configuration/xml", { id: one.id }))))));
}
