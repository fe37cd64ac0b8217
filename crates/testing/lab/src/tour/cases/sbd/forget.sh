# SPDX-License-Identifier: GPL-2.0-or-later
# Run on one machine: the power switch fences again.
cibadmin --delete --xml-text "<fencing-topology/>"
crm_attribute --name stonith-watchdog-timeout --delete
crm_attribute --name stonith-timeout --delete
if crm_resource --resource sbd --query-xml > /dev/null 2>&1; then
    crm --force resource stop sbd
    crm --force configure delete sbd
fi
