// SPDX-License-Identifier: GPL-2.0-or-later
// Loads the reports that a view shows, and keeps them current while it is drawn.

/** Minimum time between two requests for one report, and the time after which it is requested even without a change. */
const REPORT_REFRESH_MS = { changed: 2000, unchanged: 30000 };

/**
 * `version` is any text that changes when the report may have. `loads` counts the changes of the result.
 * @template T
 * @typedef {(url: string, version: string | null) => { value: T | null, error: string | null, loads: number }} ReportLoader
 */

/**
 * Returns a function that gives the last response for a URL, and requests it again after the cluster has changed.
 * @template T
 * @returns {ReportLoader<T>}
 */
function reportLoader() {
  const state = { url: "", version: /** @type {string | null} */ (null), due: { changed: 0, unchanged: 0 }, value: /** @type {T | null} */ (null), error: /** @type {string | null} */ (null), loads: 0 };
  let timer = 0;
  return (url, version) => {
    if (url !== state.url) Object.assign(state, { url, due: { changed: 0, unchanged: 0 }, value: null, error: null, loads: state.loads + 1 });
    const wait = (version === state.version ? state.due.unchanged : state.due.changed) - Date.now();
    clearTimeout(timer);
    if (wait > 0) {
      if (wait < Infinity) timer = setTimeout(draw, wait);
      return state;
    }
    Object.assign(state, { version, due: { changed: Infinity, unchanged: Infinity } });
    /** @type {(value: T | null, error: string | null) => void} */
    const store = (value, error) => {
      if (url !== state.url) return;
      const due = { changed: Date.now() + REPORT_REFRESH_MS.changed, unchanged: Date.now() + REPORT_REFRESH_MS.unchanged };
      Object.assign(state, { value, error, due, loads: state.loads + 1 });
      draw();
    };
    ask(url).then((value) => store(value, null), (error) => store(null, error.message));
    return state;
  };
}

/** @param {string | null} error Null while the response is outstanding. */
function placeholder(error) {
  return error ? h("p.sum.bad", { role: "alert" }, error) : h("p.soft", {}, "Loading …");
}
