# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# PostgreSQL under PAF.

# Debian's own database has the same port, and would be a second primary where the cluster runs none.
prepare_image() { pg_dropcluster 15 main; }
