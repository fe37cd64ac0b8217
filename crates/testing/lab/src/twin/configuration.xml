<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- Each round begins with this. A monitor runs once, when it is set up, so that the calls do not depend on the time. -->
<configuration>
  <crm_config>
    <cluster_property_set id="fixed" score="INFINITY">
      <nvpair id="fixed-fencing" name="stonith-enabled" value="false"/>
      <nvpair id="fixed-load" name="load-threshold" value="100000%"/>
      <nvpair id="fixed-deadtime" name="dc-deadtime" value="2s"/>
    </cluster_property_set>
    <cluster_property_set id="cib-bootstrap-options"/>
  </crm_config>
  <nodes>
    <node id="1" uname="node1">
      <instance_attributes id="nodes-1">
        <nvpair id="nodes-1-site" name="site" value="1"/>
        <nvpair id="nodes-1-master-store" name="master-store" value="10"/>
      </instance_attributes>
    </node>
    <node id="2" uname="node2">
      <instance_attributes id="nodes-2">
        <nvpair id="nodes-2-site" name="site" value="2"/>
        <nvpair id="nodes-2-master-store" name="master-store" value="5"/>
      </instance_attributes>
    </node>
  </nodes>
  <resources>
    <template id="pattern" class="ocf" provider="twin" type="reloading">
      <instance_attributes id="pattern-parameters">
        <nvpair id="pattern-place" name="place" value="1"/>
      </instance_attributes>
      <operations>
        <op id="pattern-monitor" name="monitor" interval="24h"/>
      </operations>
    </template>
    <primitive id="single" class="ocf" provider="twin" type="reloading">
      <instance_attributes id="single-parameters">
        <nvpair id="single-place" name="place" value="1"/>
        <nvpair id="single-colour" name="colour" value="1"/>
      </instance_attributes>
      <operations>
        <op id="single-monitor" name="monitor" interval="24h"/>
      </operations>
    </primitive>
    <primitive id="derived" template="pattern"/>
    <primitive id="unit" class="systemd" type="legacy"/>
    <group id="pair">
      <primitive id="lower" class="ocf" provider="twin" type="plain">
        <instance_attributes id="lower-parameters">
          <nvpair id="lower-place" name="place" value="1"/>
        </instance_attributes>
      </primitive>
      <primitive id="script" class="lsb" type="plain">
        <operations>
          <op id="script-monitor" name="monitor" interval="24h"/>
        </operations>
      </primitive>
    </group>
    <clone id="stores">
      <meta_attributes id="stores-options">
        <nvpair id="stores-promotable" name="promotable" value="true"/>
      </meta_attributes>
      <primitive id="store" class="ocf" provider="twin" type="legacy">
        <instance_attributes id="store-parameters">
          <nvpair id="store-place" name="place" value="1"/>
          <nvpair id="store-colour" name="colour" value="1"/>
        </instance_attributes>
        <operations>
          <op id="store-monitor" name="monitor" interval="24h"/>
          <op id="store-monitor-promoted" name="monitor" interval="48h" role="Promoted"/>
        </operations>
      </primitive>
    </clone>
  </resources>
  <constraints>
    <rsc_location id="unit-place" rsc="unit" node="node2" score="100"/>
    <rsc_colocation id="pair-with-stores" rsc="pair" with-rsc="stores" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="single-then-derived" first="single" then="derived"/>
  </constraints>
  <rsc_defaults>
    <meta_attributes id="resource-defaults">
      <nvpair id="default-stickiness" name="resource-stickiness" value="1"/>
    </meta_attributes>
  </rsc_defaults>
  <op_defaults>
    <meta_attributes id="operation-defaults">
      <nvpair id="default-timeout" name="timeout" value="60s"/>
    </meta_attributes>
  </op_defaults>
</configuration>
