// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans, on a model of the machines.

mod checks;
mod restoration;
mod resumption;
mod world;
