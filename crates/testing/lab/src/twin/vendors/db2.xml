<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<configuration>
  <resources>
    <clone id="db2-clone">
      <meta_attributes id="db2-clone-meta">
        <nvpair id="db2-clone-promotable" name="promotable" value="true"/>
        <nvpair id="db2-clone-notify" name="notify" value="true"/>
      </meta_attributes>
      <primitive id="db2" class="ocf" provider="heartbeat" type="db2">
        <instance_attributes id="db2-parameters">
          <nvpair id="db2-instance" name="instance" value="db2inst1"/>
          <nvpair id="db2-dblist" name="dblist" value="NW1"/>
        </instance_attributes>
        <operations>
          <op id="db2-monitor-promoted" name="monitor" interval="5s" role="Promoted"/>
          <op id="db2-monitor-unpromoted" name="monitor" interval="6s" role="Unpromoted"/>
        </operations>
      </primitive>
    </clone>
    <primitive id="db2-address" class="ocf" provider="heartbeat" type="IPaddr2">
      <instance_attributes id="db2-address-parameters">
        <nvpair id="db2-address-ip" name="ip" value="10.99.0.103"/>
      </instance_attributes>
    </primitive>
  </resources>
  <constraints>
    <rsc_colocation id="db2-address-with-primary" rsc="db2-address" with-rsc="db2-clone" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="db2-address-after-primary" first="db2-clone" first-action="promote" then="db2-address" then-action="start"/>
  </constraints>
</configuration>
