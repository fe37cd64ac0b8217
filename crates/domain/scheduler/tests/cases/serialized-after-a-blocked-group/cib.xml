<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/></nodes>
    <resources>
      <group id="site">
        <primitive id="disk" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="new" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="m"><nvpair id="m-m" name="is-managed" value="false"/></meta_attributes></primitive>
        <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <primitive id="job" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints><rsc_order id="in-turn" kind="Serialize" first="site" then="job"/></constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1"><lrm_resources><lrm_resource id="disk" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="disk_last_0" operation_key="disk_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" interval="0" call-id="3" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
  </status>
</cib>
