<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- The lost n2 may be running what n1 has migrated to it, even if migrate_to has failed. n3 has shut down cleanly. -->
<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="5" num_updates="9" admin_epoch="0" have-quorum="0" dc-uuid="1">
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
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lab"/>
      <primitive id="sent" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="failed" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="target-down" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="sent" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="sent_migrate_to_0" operation_key="sent_migrate_to_0" operation="migrate_to" transition-key="9:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:0;9:1:0:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="9" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000009" migrate_source="n1" migrate_target="n2"/>
          </lrm_resource>
          <lrm_resource id="failed" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="failed_migrate_to_0" operation_key="failed_migrate_to_0" operation="migrate_to" transition-key="9:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:1;9:1:0:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="9" rc-code="1" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000009" migrate_source="n1" migrate_target="n2"/>
          </lrm_resource>
          <lrm_resource id="target-down" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="target-down_migrate_to_0" operation_key="target-down_migrate_to_0" operation="migrate_to" transition-key="9:1:0:00000000-0000-4000-8000-000000000001" transition-magic="0:0;9:1:0:00000000-0000-4000-8000-000000000001" on_node="n1" call-id="9" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000009" migrate_source="n1" migrate_target="n3"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="false" crmd="offline" join="down" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="sent" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="sent_monitor_0" operation_key="sent_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n2" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
          <lrm_resource id="failed" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="failed_monitor_0" operation_key="failed_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n2" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
          <lrm_resource id="target-down" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="target-down_monitor_0" operation_key="target-down_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n2" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="n3" in_ccm="false" crmd="offline" join="down" expected="down">
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="sent" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="sent_monitor_0" operation_key="sent_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n3" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
          <lrm_resource id="failed" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="failed_monitor_0" operation_key="failed_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n3" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
          <lrm_resource id="target-down" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="target-down_monitor_0" operation_key="target-down_monitor_0" operation="monitor" transition-key="2:1:7:00000000-0000-4000-8000-000000000001" transition-magic="0:7;2:1:7:00000000-0000-4000-8000-000000000001" on_node="n3" call-id="2" rc-code="7" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="1700000002"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
