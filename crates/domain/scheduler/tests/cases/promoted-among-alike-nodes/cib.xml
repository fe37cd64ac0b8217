<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="e1"><instance_attributes id="n1"><nvpair id="n1-s" name="site" value="east"/></instance_attributes></node><node id="2" uname="e2"><instance_attributes id="n2"><nvpair id="n2-s" name="site" value="east"/></instance_attributes></node><node id="3" uname="w1"><instance_attributes id="n3"><nvpair id="n3-s" name="site" value="west"/></instance_attributes></node><node id="4" uname="w2"><instance_attributes id="n4"><nvpair id="n4-s" name="site" value="west"/></instance_attributes></node></nodes>
    <resources>
      <clone id="db-clone"><meta_attributes id="d"><nvpair id="d-p" name="promotable" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>
      <clone id="app-clone"><meta_attributes id="a"><nvpair id="a-p" name="promotable" value="true"/></meta_attributes><primitive id="app" class="ocf" provider="pacemaker" type="Stateful"/></clone>
    </resources>
    <constraints><rsc_colocation id="same-site" rsc="app-clone" rsc-role="Promoted" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY" node-attribute="site"/></constraints>
  </configuration>
  <status>
    <node_state id="1" uname="e1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"><instance_attributes id="s1"><nvpair id="s1-d" name="master-db" value="10"/><nvpair id="s1-a" name="master-app" value="5"/></instance_attributes></transient_attributes>
      <lrm id="1"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="app" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state id="2" uname="e2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"><instance_attributes id="s2"><nvpair id="s2-d" name="master-db" value="5"/><nvpair id="s2-a" name="master-app" value="50"/></instance_attributes></transient_attributes>
      <lrm id="2"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="app" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state id="3" uname="w1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="3"><instance_attributes id="s3"><nvpair id="s3-d" name="master-db" value="20"/></instance_attributes></transient_attributes>
      <lrm id="3"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="app" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state id="4" uname="w2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="4"><instance_attributes id="s4"><nvpair id="s4-d" name="master-db" value="5"/><nvpair id="s4-a" name="master-app" value="20"/></instance_attributes></transient_attributes>
      <lrm id="4"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="app" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
  </status>
</cib>
