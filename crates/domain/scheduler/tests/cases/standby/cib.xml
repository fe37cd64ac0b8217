<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="nv-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="web-monitor" name="monitor" interval="10s"/></operations></primitive>
    </resources>
    <constraints></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="n1"><instance_attributes id="n1-attrs"><nvpair id="nv-standby" name="standby" value="on"/></instance_attributes></transient_attributes><lrm id="n1"><lrm_resources><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" transition-key="1:1:0:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" transition-magic="0:0;1:1:0:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" on_node="n1" call-id="2" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="n2"><lrm_resources><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" transition-key="1:1:7:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" transition-magic="0:7;1:1:7:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" on_node="n2" call-id="1" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="n3"><lrm_resources><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" transition-key="1:1:7:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" transition-magic="0:7;1:1:7:d3fa8d09-1c5c-4a9c-b4d5-8a1f1c5c4a9c" on_node="n3" call-id="1" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
