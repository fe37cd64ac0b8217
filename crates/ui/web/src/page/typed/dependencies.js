// SPDX-License-Identifier: GPL-2.0-or-later
// The dependencies between top-level resources, and their layout in columns.

/**
 * An edge from the resource that is started or placed first to the one that depends on it.
 * @typedef {object} Dependency
 * @property {string} from
 * @property {string} to
 * @property {"order" | "colocation" | "anti-colocation"} kind
 * @property {boolean} isMandatory
 * @property {Element} constraint
 */

/** Maximum number of edges; two large sets in one constraint would make millions. */
const DEPENDENCIES_MAX = 20000;

/**
 * Expands the ordering and colocation constraints, with their sets, tags and templates.
 * @param {Element} root
 */
function dependenciesOf(root) {
  /** @type {Map<string, string[]>} The top-level resources that an ID in a constraint stands for. */
  const owners = new Map();
  const own = (/** @type {string} */ id, /** @type {string[]} */ more) => owners.get(id)?.push(...more) ?? owners.set(id, [...more]);
  for (const top of childElements(childElements(root, "resources")[0], ...RESOURCE_ELEMENTS)) {
    for (const inner of [top, ...top.querySelectorAll(RESOURCE_ELEMENTS.join())]) {
      own(inner.id, [top.id]);
      own(inner.getAttribute("template") ?? "", inner.hasAttribute("template") ? [top.id] : []);
    }
  }
  for (const reference of root.querySelectorAll("tag > obj_ref")) own(reference.parentElement?.id ?? "", owners.get(reference.id) ?? []);

  /** @type {Dependency[]} */
  const edges = [];
  for (const constraint of constraintElements(root).filter(({ tagName }) => /^rsc_(order|colocation)$/.test(tagName))) {
    const score = constraint.getAttribute("score");
    const isOrder = constraint.tagName === "rsc_order";
    const kind = isOrder ? "order" : score?.startsWith("-") ? "anti-colocation" : "colocation";
    const isMandatory = isOrder ? (constraint.getAttribute("kind") ?? (score === "0" ? "Optional" : "Mandatory")) === "Mandatory" : /INFINITY|\d{7}/.test(score ?? "");
    for (const pair of constraintPairs(constraint)) {
      const [sources, targets] = pair.map((ids) => new Set(ids.flatMap((id) => owners.get(id) ?? [])));
      for (const from of sources) {
        for (const to of targets) {
          if (edges.length === DEPENDENCIES_MAX) return edges;
          if (from !== to) edges.push({ from, to, kind, isMandatory, constraint });
        }
      }
    }
  }
  return edges;
}

/**
 * Returns pairs of ID lists; the second list depends on the first.
 *
 * Within a sequential set each member depends on the one before. Between sets, an ordering runs from first to last,
 * and a colocation from last to first ("Colocating Sets of Resources" in Pacemaker Explained).
 * @param {Element} constraint
 * @returns {[string[], string[]][]}
 */
function constraintPairs(constraint) {
  const isOrder = constraint.tagName === "rsc_order";
  const named = (/** @type {string} */ name) => [constraint.getAttribute(name) ?? ""];
  const sets = childElements(constraint, "resource_set").map((set) => ({
    ids: childElements(set, "resource_ref").map(({ id }) => id),
    isSequential: !/^(false|0|no|off|n)$/i.test(set.getAttribute("sequential") ?? ""),
  }));
  if (!sets.length) return [isOrder ? [named("first"), named("then")] : [named("with-rsc"), named("rsc")]];
  if (!isOrder) sets.reverse();
  /** @type {[string[], string[]][]} */
  const pairs = [];
  sets.forEach(({ ids, isSequential }, index) => {
    if (isSequential) ids.slice(1).forEach((id, before) => pairs.push([[ids[before]], [id]]));
    const next = sets[index + 1];
    if (next) pairs.push([isSequential ? ids.slice(-1) : ids, next.isSequential ? next.ids.slice(0, 1) : next.ids]);
  });
  return pairs;
}

/**
 * Indexes edges by the resource at one or both of their ends.
 * @param {Dependency[]} edges
 * @param {("from" | "to")[]} ends
 */
function edgesByResource(edges, ends) {
  /** @type {Map<string, Dependency[]>} */
  const index = new Map();
  for (const edge of edges) {
    for (const end of ends) {
      if (!index.get(edge[end])?.push(edge)) index.set(edge[end], [edge]);
    }
  }
  return index;
}

/**
 * Returns a resource and all that can be reached from it, nearest first.
 * @param {string} start
 * @param {Map<string, Dependency[]>} index From edgesByResource.
 */
function reachable(start, index) {
  const found = new Set([start]);
  for (const id of found) for (const { from, to } of index.get(id) ?? []) found.add(from).add(to);
  return found;
}

/**
 * A position in a column: a resource, or a point at which a long edge crosses the column.
 * @typedef {{ id: string | null, neighbours: Slot[], column: number, row: number }} Slot
 */

/**
 * Arranges connected resources in columns so that edges point right, after Sugiyama, Tagawa and Toda (1981): cycles
 * are broken, long edges get a slot in each column that they cross, and barycentres order each column.
 * @param {string[]} ids
 * @param {Dependency[]} edges
 * @returns {{ columns: Slot[][], paths: { edge: Dependency, slots: Slot[] }[] }} Each path runs from left to right.
 */
function layOut(ids, edges) {
  // An address often starts before the service that it is placed with. The ordering then decides the columns.
  const ordered = new Set(edges.filter(({ kind }) => kind === "order").map(({ from, to }) => `${from} ${to}`));
  const incoming = edgesByResource(edges.filter(({ kind, from, to }) => kind === "order" || !ordered.has(`${to} ${from}`)), ["to"]);
  /** @type {Map<string, number>} */
  const depths = new Map();
  /** @type {(id: string) => number} Recursion is bounded by the number of resources drawn. */
  const depthOf = (id) => {
    if (!depths.has(id)) {
      // An edge that closes a cycle sees -1, and so ends up pointing left.
      depths.set(id, -1);
      depths.set(id, Math.max(-1, ...(incoming.get(id) ?? []).map(({ from }) => depthOf(from))) + 1);
    }
    return depths.get(id) ?? 0;
  };
  /** @type {Slot[][]} */
  const columns = [];
  const place = (/** @type {string | null} */ id, /** @type {number} */ column) => {
    /** @type {Slot} */
    const slot = { id, neighbours: [], column, row: (columns[column] ??= []).length };
    columns[column].push(slot);
    return slot;
  };
  const boxes = new Map(ids.map((id) => [id, place(id, depthOf(id))]));
  const paths = edges.map((edge) => {
    const [left, right] = [edge.from, edge.to].map((id) => /** @type {Slot} */ (boxes.get(id))).sort((a, b) => a.column - b.column);
    const slots = [left];
    for (let column = left.column + 1; column < right.column; column++) slots.push(place(null, column));
    slots.push(right);
    slots.slice(1).forEach((slot, before) => {
      slot.neighbours.push(slots[before]);
      slots[before].neighbours.push(slot);
    });
    return { edge, slots };
  });
  for (const side of [-1, 1, -1]) {
    for (const column of side < 0 ? columns : [...columns].reverse()) {
      const centre = (/** @type {Slot} */ slot) => {
        const rows = slot.neighbours.filter((other) => other.column === slot.column + side).map(({ row }) => row);
        return rows.length ? rows.reduce((sum, row) => sum + row) / rows.length : slot.row;
      };
      const centres = new Map(column.map((slot) => [slot, centre(slot)]));
      column.sort((a, b) => (centres.get(a) ?? 0) - (centres.get(b) ?? 0)).forEach((slot, row) => { slot.row = row; });
    }
  }
  return { columns, paths };
}
