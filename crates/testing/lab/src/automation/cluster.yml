# SPDX-License-Identifier: GPL-2.0-or-later
- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.apt:
        name: [corosync, pacemaker, pacemaker-cli-utils, pacemaker-resource-agents, pcs]
        state: latest
    - community.general.pacemaker_cluster:
        state: online
    - ansible.builtin.command: cibadmin --query --scope configuration
      register: cib
      changed_when: false
    - ansible.builtin.command: pcs stonith create power fence_lab "pcmk_host_list=node1 node2" --force
      when: "'fence_lab' not in cib.stdout"
    - ansible.builtin.command: pcs resource create address ocf:heartbeat:IPaddr2 ip=10.99.0.100 cidr_netmask=24 meta resource-stickiness=100
      when: "'IPaddr2' not in cib.stdout"
    - ansible.builtin.command: pcs property set batch-limit=LIMIT
      when: "'name=\"batch-limit\" value=\"LIMIT\"' not in cib.stdout"
