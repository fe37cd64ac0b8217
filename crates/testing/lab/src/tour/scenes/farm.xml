<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<configuration>
  <resources>
    <bundle id="farm">
      <podman image="localhost/box" replicas="3" network="host" run-command="/usr/sbin/pacemaker-remoted"/>
      <network control-port="3131"/>
      <storage>
        <storage-mapping id="farm-programs" source-dir="/usr" target-dir="/usr" options="ro"/>
        <storage-mapping id="farm-host" source-dir="/srv/host" target-dir="/srv/host" options="ro"/>
        <storage-mapping id="farm-lab" source-dir="/lab" target-dir="/lab" options="rw"/>
      </storage>
      <primitive id="web" class="ocf" provider="heartbeat" type="nginx">
        <instance_attributes id="web-parameters">
          <nvpair id="web-configfile" name="configfile" value="/srv/nginx.conf"/>
        </instance_attributes>
        <operations>
          <op id="web-monitor" name="monitor" interval="3s" timeout="30s"/>
        </operations>
      </primitive>
    </bundle>
  </resources>
  <constraints>
    <rsc_colocation id="address-with-farm" rsc="address" with-rsc="farm" score="INFINITY"/>
    <rsc_order id="address-after-farm" first="farm" then="address" kind="Mandatory"/>
    <rsc_location id="farm-near" rsc="farm" node="node4" score="-INFINITY"/>
    <rsc_location id="farm-nearer" rsc="farm" node="node5" score="-INFINITY"/>
  </constraints>
</configuration>
