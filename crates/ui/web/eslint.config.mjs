// SPDX-License-Identifier: GPL-2.0-or-later
// Rules for the page's typed scripts. src/page.rs joins all scripts into one, so they share their top-level names.
import js from "@eslint/js";

export default [
  {
    files: ["src/page/typed/*.js", "src/manual/*.js"],
    languageOptions: { ecmaVersion: 2022, sourceType: "script" },
    rules: {
      ...js.configs.recommended.rules,
      // tsc resolves names across files, which ESLint cannot.
      "no-undef": "off",
      "no-unused-vars": ["error", { vars: "local" }],
      eqeqeq: "error",
      "no-var": "error",
      "prefer-const": "error",
      "no-eval": "error",
      "no-new-func": "error",
      "no-restricted-properties": [
        "error",
        ...["innerHTML", "outerHTML", "insertAdjacentHTML"].map((property) => ({
          property,
          message: "Insert users' text as text, with h().",
        })),
      ],
    },
  },
];
