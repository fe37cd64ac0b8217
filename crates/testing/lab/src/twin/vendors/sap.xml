<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<configuration>
  <resources>
    <group id="ascs-group">
      <meta_attributes id="ascs-group-meta">
        <nvpair id="ascs-group-stickiness" name="resource-stickiness" value="3000"/>
      </meta_attributes>
      <primitive id="ascs-address" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="ascs-address-parameters">
          <nvpair id="ascs-address-ip" name="ip" value="10.99.0.101"/>
        </instance_attributes>
      </primitive>
      <primitive id="ascs" class="ocf" provider="heartbeat" type="SAPInstance">
        <instance_attributes id="ascs-parameters">
          <nvpair id="ascs-name" name="InstanceName" value="NW1_ASCS00_ascs"/>
        </instance_attributes>
        <meta_attributes id="ascs-meta">
          <nvpair id="ascs-stickiness" name="resource-stickiness" value="5000"/>
          <nvpair id="ascs-threshold" name="migration-threshold" value="1"/>
          <nvpair id="ascs-priority" name="priority" value="10"/>
        </meta_attributes>
        <operations>
          <op id="ascs-monitor" name="monitor" interval="5s" on-fail="restart"/>
        </operations>
      </primitive>
    </group>
    <group id="ers-group">
      <primitive id="ers-address" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="ers-address-parameters">
          <nvpair id="ers-address-ip" name="ip" value="10.99.0.102"/>
        </instance_attributes>
      </primitive>
      <primitive id="ers" class="ocf" provider="heartbeat" type="SAPInstance">
        <instance_attributes id="ers-parameters">
          <nvpair id="ers-name" name="InstanceName" value="NW1_ERS10_ers"/>
          <nvpair id="ers-is-ers" name="IS_ERS" value="true"/>
        </instance_attributes>
        <meta_attributes id="ers-meta">
          <nvpair id="ers-priority" name="priority" value="1000"/>
        </meta_attributes>
        <operations>
          <op id="ers-monitor" name="monitor" interval="5s" on-fail="restart"/>
        </operations>
      </primitive>
    </group>
  </resources>
  <constraints>
    <rsc_location id="ascs-follows-ers" rsc="ascs">
      <rule id="ascs-follows-ers-rule" score="2000">
        <expression id="ascs-follows-ers-runs" attribute="runs_ers_NW1" operation="eq" value="1"/>
      </rule>
    </rsc_location>
    <rsc_colocation id="ers-avoids-ascs" rsc="ers-group" with-rsc="ascs-group" score="-5000"/>
    <rsc_order id="ers-waits-for-ascs" first="ascs" first-action="start" then="ers" then-action="stop" kind="Optional" symmetrical="false"/>
  </constraints>
</configuration>
