# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs in the image, which has the other scripts of this folder in /usr/local/lib/vendors: puts each where an agent looks for it.
folder=/usr/local/lib/vendors
systemctl --quiet disable ssh
systemctl --quiet enable pacemaker

for agent in SAPInstance db2; do
    mv /usr/lib/ocf/resource.d/heartbeat/$agent $folder
    cp $folder/recorder.sh /usr/lib/ocf/resource.d/heartbeat/$agent
done
mkdir $folder/tools
for tool in attrd_updater cibadmin crm_attribute crm_master crm_mon crm_node crm_resource crmadmin; do
    ln -s $folder/tool.sh $folder/tools/$tool
done
# SAPInstance lists all unit files in each call, which would take most of the CPU time.
install /dev/stdin $folder/tools/systemctl << 'END'
#!/bin/sh
[ "$*" != list-unit-files ] || set -- "$1" 'SAP*'
exec /usr/bin/systemctl "$@"
END

# The agent starts an instance's sapstartsrv by its unit, as with SAP's current kernels.
for instance in ASCS00 ERS10; do
    programs=/usr/sap/NW1/$instance/exe
    mkdir -p $programs
    ln -s $folder/sap.sh $programs/sapstartsrv
    ln -s $folder/sap.sh $programs/sapcontrol
    printf '[Service]\nExecStart=%s\n' $programs/sapstartsrv > "/etc/systemd/system/SAPNW1_${instance##*[A-Z]}.service"
    printf '[Service]\nExecStart=flock --no-fork /lab/state/%s.%%H sleep infinity\n' $instance > /etc/systemd/system/sap-$instance.service
done

useradd --create-home db2inst1
library=/home/db2inst1/sqllib
mkdir -p $library/bin
for program in db2 db2start db2stop db2nps db2pd; do ln -s $folder/db2.sh $library/bin/$program; done
echo "export DB2INSTANCE=db2inst1 PATH=$library/bin:/usr/bin" | install /dev/stdin $library/db2profile
# The agent calls `su` for each command, and a session for each would take most of the CPU time.
sed -i /pam_systemd/d /etc/pam.d/common-session
