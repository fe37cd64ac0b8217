#%PAM-1.0
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Web UI logins follow the system's rules. The user must also be root or in the group haclient.
auth    include password-auth
account include password-auth
