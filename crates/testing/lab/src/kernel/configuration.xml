<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<configuration>
  <resources>
    FENCING
    <group id="site">
      <meta_attributes id="site-meta"><nvpair id="site-stickiness" name="resource-stickiness" value="100"/></meta_attributes>
      <primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem">
        <instance_attributes id="disk-parameters">
          <nvpair id="disk-device" name="device" value="DEVICE"/>
          <nvpair id="disk-directory" name="directory" value="/srv/site"/>
          <nvpair id="disk-fstype" name="fstype" value="ext4"/>
        </instance_attributes>
        <operations>
          <op id="disk-start" name="start" interval="0" timeout="60"/>
          <op id="disk-stop" name="stop" interval="0" timeout="60"/>
          <op id="disk-monitor" name="monitor" interval="20" timeout="40">
            <instance_attributes id="disk-depth"><nvpair id="disk-reads" name="OCF_CHECK_LEVEL" value="10"/></instance_attributes>
          </op>
        </operations>
      </primitive>
      <primitive id="ledger" class="ocf" provider="heartbeat" type="anything">
        <instance_attributes id="ledger-parameters">
          <nvpair id="ledger-binfile" name="binfile" value="/usr/local/bin/ledger"/>
        </instance_attributes>
        <operations><op id="ledger-monitor" name="monitor" interval="10"/></operations>
      </primitive>
    </group>
  </resources>
</configuration>
