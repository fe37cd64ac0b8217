<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <clone id="db-clone"><meta_attributes id="c"><nvpair id="c-p" name="promotable" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>
      <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"/>
      <group id="site"><primitive id="fs" class="ocf" provider="pacemaker" type="Dummy"/><primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></group>
      <clone id="log-clone"><meta_attributes id="l"><nvpair id="l-m" name="clone-max" value="1"/></meta_attributes><primitive id="log" class="ocf" provider="pacemaker" type="Dummy"/></clone>
    </resources>
    <constraints>
      <rsc_colocation id="ip-with-db" rsc="ip" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_colocation id="site-with-db" rsc="site" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_colocation id="log-with-db" rsc="log-clone" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"><instance_attributes id="s1"><nvpair id="s1-m" name="master-db" value="10"/></instance_attributes></transient_attributes>
      <lrm id="1"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" interval="0" call-id="3" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/><lrm_rsc_op id="db_last_failure_0" operation_key="db_stop_0" operation="stop" interval="0" call-id="9" rc-code="1" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:1;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="ip" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="fs" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="fs_last_0" operation_key="fs_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource><lrm_resource id="log" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="log_last_0" operation_key="log_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"><instance_attributes id="s2"><nvpair id="s2-m" name="master-db" value="5"/></instance_attributes></transient_attributes>
      <lrm id="2"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" interval="0" call-id="2" rc-code="0" op-status="0" last-rc-change="999000" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource></lrm_resources></lrm>
    </node_state>
  </status>
</cib>
