// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the targets on the saved corpus.

mod replay;
