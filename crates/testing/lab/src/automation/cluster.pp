# SPDX-License-Identifier: GPL-2.0-or-later
# The class manages the packages corosync, pacemaker and crmsh by default.
class { 'corosync':
  cluster_name         => 'lab',
  enable_secauth       => false,
  set_votequorum       => true,
  quorum_members       => ['10.99.0.1', '10.99.0.2'],
  quorum_members_names => ['node1', 'node2'],
  token                => 3000,
}
corosync::service { 'pacemaker': version => '0' }

cs_property { 'batch-limit': value => 'LIMIT' }
cs_primitive { 'power':
  primitive_class => 'stonith',
  primitive_type  => 'fence_lab',
  parameters      => { 'pcmk_host_list' => 'node1 node2' },
}
cs_rsc_defaults { 'resource-stickiness': value => '100' }
cs_primitive { 'address':
  primitive_class => 'ocf',
  provided_by     => 'heartbeat',
  primitive_type  => 'IPaddr2',
  parameters      => { 'ip' => '10.99.0.100', 'cidr_netmask' => '24' },
  operations      => { 'monitor' => { 'interval' => '10s' } },
  require         => Cs_primitive['power'],
}
