// SPDX-License-Identifier: GPL-2.0-or-later
// The configuration as text: whatever is changed in it shows its plan first.

const edit = { text: null, configuration: null, error: null };

async function loadEdit() {
  const answer = await ask(query("/api/v1/configuration", {})).catch((error) => ({ error: error.message }));
  Object.assign(edit, { text: answer.text ?? null, configuration: answer.configuration, error: answer.error || null });
  drawn.delete("edit");
  draw();
}

const edited = () => loadEdit();

function drawEdit() {
  part("edit", [edit.configuration, edit.error, seen.at], () => {
    if (edit.text === null) return [h("p.soft", {}, edit.error || "Loading …")];
    const text = h("textarea", { "data-key": "text", spellcheck: "false", autocapitalize: "off", "aria-label": "The configuration as XML", value: edit.text, readonly: Boolean(seen.at) });
    return [
      h("div.head", {}, h("h2", {}, "Configuration"), h("span.soft.small", {}, `version ${edit.configuration}`)),
      text,
      seen.at ? null : h("div.row", {},
        h("button.main", { "data-key": "plan", onclick: () => (text.value === edit.text ? say("No changes.") : plan({ action: "edit", text: text.value })) }, "Preview"),
        h("button", { "data-key": "again", onclick: loadEdit }, "Reload")),
    ];
  });
}
