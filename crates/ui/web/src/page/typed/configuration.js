// SPDX-License-Identifier: GPL-2.0-or-later
// The configuration as an XML document. The browser never renders it; forms change a copy and send it back as text.

/**
 * @typedef {object} Configuration
 * @property {string} version `admin_epoch.epoch`.
 * @property {string} text
 * @property {Element} root The `<configuration>` element. Do not change it.
 */

/** Stands for a secret. The server keeps the present value of a setting that is sent back like this. */
const MASK = "****";

const RESOURCE_ELEMENTS = ["primitive", "group", "clone", "master", "bundle"];

/** The attributes by which a constraint without sets names resources. */
const RESOURCE_REFERENCES = ["rsc", "with-rsc", "first", "then"];

/** @type {{ key: string, value: Configuration | null, error: string | null }} */
const configurationCache = { key: "", value: null, error: null };

/** @param {string} text */
function parseXml(text) {
  return new DOMParser().parseFromString(text, "application/xml").documentElement;
}

/** @returns {Promise<Configuration>} */
async function fetchConfiguration(showsSecrets = false) {
  const answer = await ask(query("/api/v1/configuration", { secrets: showsSecrets ? "shown" : "masked" }));
  return { version: answer.configuration, text: answer.text, root: parseXml(answer.text) };
}

/** Returns the last configuration received, and requests it again if the cluster has another version. */
function currentConfiguration() {
  const key = `${seen.at?.name} ${seen.configuration}`;
  if (key !== configurationCache.key) {
    configurationCache.key = key;
    /** @type {(value: Configuration | null, error: string | null) => void} */
    const store = (value, error) => {
      if (key === configurationCache.key) Object.assign(configurationCache, { value, error });
      draw();
    };
    fetchConfiguration().then((value) => store(value, null), (error) => store(null, error.message));
  }
  return configurationCache;
}

/**
 * @param {Element | null | undefined} parent
 * @param {...string} names No names select all child elements.
 */
function childElements(parent, ...names) {
  return [...(parent?.children ?? [])].filter((child) => !names.length || names.includes(child.tagName));
}

/**
 * Returns all resources in document order, including the members of groups, clones and bundles.
 * @param {Element} root
 */
function resourceElements(root) {
  return [...(childElements(root, "resources")[0]?.querySelectorAll(RESOURCE_ELEMENTS.join()) ?? [])];
}

/** @param {Element} root */
function constraintElements(root) {
  return childElements(childElements(root, "constraints")[0]);
}

/**
 * Returns a primitive's agent as `class:provider:type`, also if a template defines it.
 * @param {Element} primitive
 */
function agentOf(primitive) {
  const name = primitive.getAttribute("template");
  const template = name && [...primitive.ownerDocument.querySelectorAll("template")].find(({ id }) => id === name);
  return ["class", "provider", "type"].map((key) => (template || primitive).getAttribute(key)).filter(Boolean).join(":");
}

/**
 * Returns a function that makes IDs which the document does not use yet.
 * @param {Element} root
 */
function idAllocator(root) {
  const used = new Set([...root.querySelectorAll("[id]")].map(({ id }) => id));
  return (/** @type {string} */ wish) => {
    const stem = wish.replace(/[^\w.-]/g, ".");
    let id = stem;
    for (let number = 1; used.has(id); number++) id = `${stem}-${number}`;
    used.add(id);
    return id;
  };
}

/**
 * @param {Element} element
 * @param {Record<string, string | null>} attributes An empty value removes the attribute.
 */
function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value) element.setAttribute(name, value);
    else element.removeAttribute(name);
  }
}

/**
 * @param {Element} parent
 * @param {string} name
 * @param {Record<string, string | null>} [attributes]
 */
function appendElement(parent, name, attributes = {}) {
  const element = parent.ownerDocument.createElementNS(null, name);
  setAttributes(element, attributes);
  return parent.appendChild(element);
}

/**
 * Returns the name-value sets that a form may change: those without a rule that are not references.
 * @param {Element | undefined} owner
 * @param {string} kind `instance_attributes` or `meta_attributes`.
 */
function plainSets(owner, kind) {
  return childElements(owner, kind).filter((set) => !set.hasAttribute("id-ref") && !childElements(set, "rule").length);
}

/**
 * Returns the pairs of the plain sets by name. Of two with one name the first counts, as in the scheduler, which sorts
 * sets by descending score.
 * @param {Element | undefined} owner
 * @param {string} kind
 */
function plainPairs(owner, kind) {
  const scoreOf = (/** @type {Element} */ set) => Number((set.getAttribute("score") ?? "0").replace("INFINITY", "1e6")) || 0;
  /** @type {Map<string, Element>} */
  const pairs = new Map();
  for (const set of plainSets(owner, kind).sort((a, b) => scoreOf(b) - scoreOf(a))) {
    for (const pair of childElements(set, "nvpair")) {
      const name = pair.getAttribute("name");
      if (name && !pair.hasAttribute("id-ref") && !pairs.has(name)) pairs.set(name, pair);
    }
  }
  return pairs;
}

/**
 * Sets and removes name-value pairs, and leaves all others as they are.
 * @param {Element} owner
 * @param {string} kind
 * @param {[string, string][]} changes An empty value removes the pair.
 * @param {(wish: string) => string} newId
 */
function writePairs(owner, kind, changes, newId) {
  const pairs = plainPairs(owner, kind);
  for (const [name, value] of changes) {
    const pair = pairs.get(name);
    if (pair && value) pair.setAttribute("value", value);
    else if (pair) pair.remove();
    else if (value) {
      const set = plainSets(owner, kind)[0] ?? appendElement(owner, kind, { id: newId(`${owner.id}-${kind}`) });
      appendElement(set, "nvpair", { id: newId(`${set.id}-${name}`), name, value });
    }
  }
}

/**
 * Removes a resource, a group or clone that this leaves empty, and their places in constraints and tags.
 * @param {Element} root
 * @param {Element} resource
 */
function removeResource(root, resource) {
  let outer = resource;
  while (/^(group|clone|master)$/.test(outer.parentElement?.tagName ?? "") && childElements(outer.parentElement, ...RESOURCE_ELEMENTS).length === 1) {
    outer = /** @type {Element} */ (outer.parentElement);
  }
  const gone = new Set([outer, ...outer.querySelectorAll(RESOURCE_ELEMENTS.join())].map(({ id }) => id));
  outer.remove();
  /** Removes the references to what is gone from a tag or set, and returns whether that left it empty. */
  const isEmptied = (/** @type {Element} */ holder, /** @type {string} */ name) => {
    const references = childElements(holder, name);
    const stale = references.filter(({ id }) => gone.has(id));
    stale.forEach((reference) => reference.remove());
    return stale.length > 0 && stale.length === references.length;
  };
  for (const tag of childElements(childElements(root, "tags")[0], "tag").filter((one) => isEmptied(one, "obj_ref"))) {
    gone.add(tag.id);
    tag.remove();
  }
  for (const constraint of constraintElements(root)) {
    const sets = childElements(constraint, "resource_set");
    const emptied = sets.filter((set) => isEmptied(set, "resource_ref"));
    emptied.forEach((set) => set.remove());
    const isNamed = RESOURCE_REFERENCES.some((name) => gone.has(constraint.getAttribute(name) ?? ""));
    if (isNamed || (sets.length && emptied.length === sets.length)) constraint.remove();
  }
}

/**
 * Describes a constraint in one line.
 * @param {Element} constraint
 */
function describeConstraint(constraint) {
  const get = (/** @type {string} */ name) => constraint.getAttribute(name);
  const withRole = (/** @type {string} */ name, /** @type {string} */ role) =>
    (get(role) && get(role) !== "Started" ? `${get(name)} (${get(role)?.toLowerCase()})` : get(name));
  const sets = childElements(constraint, "resource_set").map((set) => `{${childElements(set).map(({ id }) => id).join(" ")}}`);
  const avoids = get("score")?.startsWith("-");
  const points = get("score") ? `, score ${get("score")}` : "";
  switch (constraint.tagName) {
    case "rsc_location": {
      const subject = sets.join(" ") || withRole(get("rsc") ? "rsc" : "rsc-pattern", "role");
      return get("node") ? `${subject} ${avoids ? "avoids" : "prefers"} ${get("node")}${points}` : `${subject} is placed by a rule`;
    }
    case "rsc_colocation":
      if (sets.length) return `${sets.join(" ")} run ${avoids ? "apart" : "together"}${points}`;
      return `${withRole("rsc", "rsc-role")} runs ${avoids ? "apart from" : "with"} ${withRole("with-rsc", "with-rsc-role")}${points}`;
    case "rsc_order": {
      const first = get("first-action") ?? "start";
      const steps = sets.join(", then ") || `${first} ${get("first")}, then ${get("then-action") ?? first} ${get("then")}`;
      return get("kind") && get("kind") !== "Mandatory" ? `${steps} (${get("kind")?.toLowerCase()})` : steps;
    }
    default:
      return `${sets.join(" ") || withRole("rsc", "rsc-role")} needs the ticket ${get("ticket")}`;
  }
}
