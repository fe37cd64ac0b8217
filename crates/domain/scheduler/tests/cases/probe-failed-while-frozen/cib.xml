<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="5" num_updates="9" admin_epoch="0" have-quorum="0" dc-uuid="1">
  <!-- Cut off and started anew, these two do not know what the others run. That a probe failed does not mean that they may start it. -->
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="policy" name="no-quorum-policy" value="freeze"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
      <node id="4" uname="n4"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lab"/>
      <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="ours" class="ocf" provider="pacemaker" type="Dummy">
        <operations><op id="ours-monitor" name="monitor" interval="10s"/></operations>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="2:1;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="5" rc-code="1" op-status="2" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="900000"/>
          </lrm_resource>
          <lrm_resource id="ours" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ours_last_0" operation_key="ours_start_0" operation="start" transition-key="3:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:0;3:1:0:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="8" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="900000"/>
            <lrm_rsc_op id="ours_last_failure_0" operation_key="ours_monitor_10000" operation="monitor" transition-key="4:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:7;4:1:0:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="9" rc-code="7" op-status="0" interval="10000" op-digest="4811cef7f7f94e3a35a70be7916cb2fd" last-rc-change="900010"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" transition-key="5:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;5:1:7:00000000-0000-4000-8000-000000000001" on_node="n2" call-id="5" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="900000"/>
          </lrm_resource>
          <lrm_resource id="ours" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ours_last_0" operation_key="ours_monitor_0" operation="monitor" transition-key="6:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;6:1:7:00000000-0000-4000-8000-000000000001" on_node="n2" call-id="6" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="900000"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
