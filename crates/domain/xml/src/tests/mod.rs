// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the parser, the writer and XPath on random input, and beside libxml2.

mod as_libxml2;
mod delta;
mod round_trip;
mod xpath_as_libxml2;
mod xpath_robust;
