<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-fencing-enabled" name="fencing-enabled" value="true"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><meta_attributes id="v"><nvpair id="v-remote-node" name="remote-node" value="guest"/></meta_attributes><operations><op id="vm-m" name="monitor" interval="10s"/></operations></primitive>
      <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="fence" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints><rsc_location id="l" rsc="app" node="guest" score="100"/></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="n1"><lrm_resources><lrm_resource id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><lrm_rsc_op id="vm_last_0" operation_key="vm_start_0" operation="start" crm_feature_set="3.20.5" transition-key="1:1:0:0" transition-magic="0:0;1:1:0:0" on_node="n1" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/><lrm_rsc_op id="vm_last_failure_0" operation_key="vm_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="5:1:0:0" transition-magic="0:7;5:1:0:0" on_node="n1" call-id="5" rc-code="7" op-status="0" interval="10000" last-rc-change="1000"/></lrm_resource><lrm_resource id="guest" class="ocf" provider="pacemaker" type="remote"><lrm_rsc_op id="guest_last_0" operation_key="guest_start_0" operation="start" crm_feature_set="3.20.5" transition-key="2:1:0:0" transition-magic="0:0;2:1:0:0" on_node="n1" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/></lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="guest" uname="guest"><lrm id="guest"><lrm_resources><lrm_resource id="app" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" crm_feature_set="3.20.5" transition-key="3:1:0:0" transition-magic="0:0;3:1:0:0" on_node="guest" call-id="3" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/></lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
