// SPDX-License-Identifier: GPL-2.0-or-later
// Part of the manual's site, which site/ builds. In the sandbox in which manual.rs serves the site, reading `sessionStorage`
// throws, and mdBook's table of contents does not expect that. This gives it a storage that keeps nothing.

try {
  sessionStorage.getItem("");
} catch {
  Object.defineProperty(window, "sessionStorage", { value: { getItem: () => null, setItem() {}, removeItem() {} } });
}
