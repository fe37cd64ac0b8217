// SPDX-License-Identifier: GPL-2.0-or-later
// A further question during a login, such as that for a one-time code.

/**
 * Shows the next step of a login that has not succeeded: the server's question, or else the first form again.
 * @param {Error & { answer?: { login?: string, prompt?: string, secret?: boolean, notes?: string[] } }} refusal
 */
function continueLogin(refusal) {
  const { login, prompt, secret, notes } = refusal.answer ?? {};
  if (!login) {
    logIn(refusal.message);
    return;
  }
  const field = h("input", { name: "answer", type: secret ? "password" : "text", autocomplete: "one-time-code", autocapitalize: "off" });
  const button = h("button.main", {}, "Continue");
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    button.disabled = true;
    enter({ login, answer: field.value }).catch(continueLogin);
  };
  part("login", [login], () => h("form", { onsubmit: submit },
    h("h2", {}, "Log in"), (notes ?? []).map((note) => h("p.soft", {}, note)), h("label", {}, prompt, field), button));
  field.focus();
}
