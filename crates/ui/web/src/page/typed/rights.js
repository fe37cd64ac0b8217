// SPDX-License-Identifier: GPL-2.0-or-later
// The actions that the user's ACLs rule out, which the page does not offer.

/** The version of the configuration for which the denials were last requested. */
const rightsState = { version: "" };

/** @param {ChangeRequest} request */
function isAllowed({ action, resource, node }) {
  const denied = seen.me?.denied[action] ?? [];
  return !denied.includes("") && !denied.includes(resource ?? node ?? "");
}

function isEditable() {
  return isLive() && isAllowed({ action: "edit" });
}

/** Requests the denials again after a change of the configuration, which holds the ACLs. */
async function followRights() {
  if (!seen.configuration || rightsState.version === seen.configuration) return;
  rightsState.version = seen.configuration;
  const session = await ask("/api/v1/session").catch(() => null);
  if (!session || !seen.me || JSON.stringify(session.denied) === JSON.stringify(seen.me.denied)) return;
  seen.me.denied = session.denied;
  for (const name of ["problems", "nodes", "resources", "why", "objects", "changes"]) drawn.delete(name);
  draw();
}
