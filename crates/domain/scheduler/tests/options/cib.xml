<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- n1 and n2 are online, n3 is lost, n4 was never seen, n5 is pending, and n6 has shut down. The connection of far has failed. -->
<cib have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"/>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1"/>
      <node id="n2" uname="n2"/>
      <node id="n3" uname="n3"/>
      <node id="n4" uname="n4"/>
      <node id="n5" uname="n5"/>
      <node id="n6" uname="n6"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lab"/>
      <primitive id="far" class="ocf" provider="pacemaker" type="remote"/>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
        <utilization id="web-size"><nvpair id="web-cpu" name="cpu" value="1"/></utilization>
      </primitive>
      <primitive id="leader" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="follower" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="twice" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="orphaned" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="locked" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="inside" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="edge" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="web-home" rsc="web" node="n2" score="100"/>
      <rsc_location id="leader-home" rsc="leader" node="n1" score="100"/>
      <rsc_location id="vm-home" rsc="vm" node="n2" score="100"/>
      <rsc_location id="inside-home" rsc="inside" node="guest" score="100"/>
      <rsc_colocation id="together" rsc="follower" with-rsc="leader" score="INFINITY"/>
      <rsc_location id="named" rsc="twice">
        <rule id="named-rule" score="-INFINITY">
          <expression id="named-town" attribute="#cluster-name" operation="eq" value="town"/>
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="n1">
        <instance_attributes id="n1-status">
          <nvpair id="n1-0" name="fail-count-follower#start_0" value="1"/>
          <nvpair id="n1-1" name="last-failure-follower#start_0" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="leader" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="leader_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="leader_monitor_10000" operation="monitor" call-id="2" interval="10000" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="follower" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="follower_last_failure_0" last-rc-change="1" operation="start" call-id="1" interval="0" rc-code="1" op-status="0" transition-key="1:1:0:x" transition-magic="0:1;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="vm" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="guest" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="guest_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="twice" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="twice_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="removed" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="removed_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="far" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="far_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="far_monitor_10000" operation="monitor" call-id="2" interval="10000" rc-code="1" op-status="0" transition-key="1:1:0:x" transition-magic="0:1;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="n2">
        <instance_attributes id="n2-status">
          <nvpair id="n2-0" name="#health-a" value="green"/>
          <nvpair id="n2-1" name="#health-b" value="yellow"/>
          <nvpair id="n2-2" name="#health-c" value="red"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="twice" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="twice_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="false" crmd="offline" join="down" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="orphaned" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="orphaned_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n5" uname="n5" in_ccm="100" crmd="0" join="down" expected="down">
    </node_state>
    <node_state id="n6" uname="n6" in_ccm="false" crmd="offline" join="down" expected="down">
      <lrm id="n6">
        <lrm_resources>
          <lrm_resource id="locked" class="ocf" provider="pacemaker" type="Dummy" shutdown-lock="100">
            <lrm_rsc_op id="locked_last_0" operation="stop" call-id="2" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="guest" uname="guest" remote_node="true">
    </node_state>
    <node_state id="far" uname="far" remote_node="true">
      <lrm id="far">
        <lrm_resources>
          <lrm_resource id="edge" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="edge_last_0" operation="start" call-id="1" interval="0" rc-code="0" op-status="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
