// SPDX-License-Identifier: GPL-2.0-or-later
//! The limit on the size of a CIB, and the limits that follow from it. Whatever carries or stores a CIB takes its limit
//! from here, so that no accepted CIB is too large for the scheduler, a peer or the disk.

/// The size of a CIB with its status, in bytes of XML without indentation. Each resource has a history of about 500
/// bytes on each node, so 100 nodes with 10,000 resources need about 500 MiB.
pub const CIB_BYTES_MAX: usize = 768 << 20;

/// The least size counted for an element or comment, because a tree's memory follows their number.
pub const NODE_BYTES_MIN: usize = 256;

/// The size of a message between daemons, and of a file. The margin is for the envelope, indentation, and the results
/// of actions, which are never refused.
pub const DOCUMENT_BYTES_MAX: usize = CIB_BYTES_MAX / 3 * 4;

/// The size of a request from a client other than root and the cluster's user. It holds the configuration of the
/// largest cluster, but not its status.
pub const UNPRIVILEGED_REQUEST_BYTES_MAX: usize = CIB_BYTES_MAX / 12;
