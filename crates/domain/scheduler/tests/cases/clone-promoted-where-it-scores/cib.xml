<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <clone id="db"><meta_attributes id="d"><nvpair id="d-promotable" name="promotable" value="true"/><nvpair id="d-notify" name="notify" value="true"/></meta_attributes><primitive id="db-one" class="ocf" provider="pacemaker" type="Stateful"/></clone>
      <primitive id="addr" class="ocf" provider="pacemaker" type="Dummy"></primitive>
    </resources>
    <constraints><rsc_colocation id="c" rsc="addr" with-rsc="db" with-rsc-role="Promoted" score="INFINITY"/><rsc_order id="r" first="db" first-action="promote" then="addr"/></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="n1"><instance_attributes id="st-n1"><nvpair id="st-n1-master-db-one" name="master-db-one" value="5"/></instance_attributes></transient_attributes><lrm id="n1"><lrm_resources><lrm_resource id="db-one" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db-one_last_0" operation_key="db-one_start_0" operation="start" crm_feature_set="3.20.5" transition-key="1:1:0:0" transition-magic="0:0;1:1:0:0" on_node="n1" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/></lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="n2"><instance_attributes id="st-n2"><nvpair id="st-n2-master-db-one" name="master-db-one" value="10"/></instance_attributes></transient_attributes><lrm id="n2"><lrm_resources><lrm_resource id="db-one" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db-one_last_0" operation_key="db-one_start_0" operation="start" crm_feature_set="3.20.5" transition-key="1:1:0:0" transition-magic="0:0;1:1:0:0" on_node="n2" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/></lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="n3"><instance_attributes id="st-n3"><nvpair id="st-n3-master-db-one" name="master-db-one" value="5"/></instance_attributes></transient_attributes><lrm id="n3"><lrm_resources><lrm_resource id="db-one" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db-one_last_0" operation_key="db-one_start_0" operation="start" crm_feature_set="3.20.5" transition-key="1:1:0:0" transition-magic="0:0;1:1:0:0" on_node="n3" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1000"/></lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
