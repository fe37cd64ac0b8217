<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="2" num_updates="11" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
      <node id="3" uname="node3"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_apc">
        <instance_attributes id="power-params">
          <nvpair id="power-ip" name="ip" value="10.0.0.100"/>
          <nvpair id="power-hosts" name="pcmk_host_list" value="node1 node2"/>
        </instance_attributes>
        <operations>
          <op id="power-monitor" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem">
        <instance_attributes id="disk-params">
          <nvpair id="disk-device" name="device" value="/dev/shared"/>
          <nvpair id="disk-directory" name="directory" value="/srv"/>
          <nvpair id="disk-fstype" name="fstype" value="ext4"/>
        </instance_attributes>
        <operations>
          <op id="disk-monitor" name="monitor" interval="20s"/>
        </operations>
        <meta_attributes id="disk-meta_attributes">
          <nvpair id="disk-meta_attributes-target-role" name="target-role" value="Stopped"/>
        </meta_attributes>
      </primitive>
      <primitive id="db" class="systemd" type="postgresql">
        <operations>
          <op id="db-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="web" class="systemd" type="nginx">
        <operations>
          <op id="web-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="mail" class="systemd" type="postfix">
        <meta_attributes id="mail-meta">
          <nvpair id="mail-threshold" name="migration-threshold" value="2"/>
        </meta_attributes>
        <operations>
          <op id="mail-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="db-on-disk" rsc="db" with-rsc="disk" score="INFINITY"/>
      <rsc_order id="disk-then-db" first="disk" then="db"/>
      <rsc_order id="db-then-web" first="db" then="web"/>
      <rsc_location id="mail-likes-node1" rsc="mail" node="node1" score="100"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="power" class="stonith" type="fence_apc">
            <lrm_rsc_op id="power_last_0" operation_key="power_start_0" operation="start" crm_feature_set="3.20.5" transition-key="2:-1:0:example" transition-magic="0:0;2:-1:0:example" exit-reason="" on_node="node1" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1797778403" op-digest="0d4c549aa5debb32f5cc51d9af74e5c5"/>
            <lrm_rsc_op id="power_monitor_60000" operation_key="power_monitor_60000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:-1:0:example" transition-magic="0:0;3:-1:0:example" exit-reason="" on_node="node1" call-id="3" rc-code="0" op-status="0" interval="60000" last-rc-change="1797778403" op-digest="a40e28883440d38e0082c22ce6cd7422"/>
          </lrm_resource>
          <lrm_resource id="disk" class="ocf" provider="heartbeat" type="Filesystem">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node1" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="28a074b61edcb799874b738d3ad1c2a4"/>
          </lrm_resource>
          <lrm_resource id="db" class="systemd" type="postgresql">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node1" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web" class="systemd" type="nginx">
            <lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node1" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail" class="systemd" type="postfix">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="9:-1:0:example" transition-magic="0:0;9:-1:0:example" exit-reason="" on_node="node1" call-id="9" rc-code="0" op-status="0" interval="0" last-rc-change="1767254400" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail_monitor_10000" operation_key="mail_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="7:-1:0:example" transition-magic="0:0;7:-1:0:example" exit-reason="" on_node="node1" call-id="7" rc-code="0" op-status="0" interval="10000" last-rc-change="1767254400" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
            <lrm_rsc_op id="mail_last_failure_0" operation_key="mail_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="8:-1:0:example" transition-magic="0:7;8:-1:0:example" on_node="node1" call-id="8" rc-code="7" op-status="0" interval="10000" last-rc-change="1767254400"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="1">
          <nvpair id="mail-fail-count" name="fail-count-mail#monitor_10000" value="2"/>
          <nvpair id="mail-last-failure" name="last-failure-mail#monitor_10000" value="1767254400"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="power" class="stonith" type="fence_apc">
            <lrm_rsc_op id="power_last_0" operation_key="power_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node2" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="0d4c549aa5debb32f5cc51d9af74e5c5"/>
          </lrm_resource>
          <lrm_resource id="disk" class="ocf" provider="heartbeat" type="Filesystem">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="4:-1:0:example" transition-magic="0:0;4:-1:0:example" exit-reason="" on_node="node2" call-id="4" rc-code="0" op-status="0" interval="0" last-rc-change="1797778405" op-digest="28a074b61edcb799874b738d3ad1c2a4"/>
            <lrm_rsc_op id="disk_monitor_20000" operation_key="disk_monitor_20000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:-1:0:example" transition-magic="0:0;3:-1:0:example" exit-reason="" on_node="node2" call-id="3" rc-code="0" op-status="0" interval="20000" last-rc-change="1797778403" op-digest="817bb5f5f9e7c795482226516d333846"/>
          </lrm_resource>
          <lrm_resource id="db" class="systemd" type="postgresql">
            <lrm_rsc_op id="db_last_0" operation_key="db_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="4:-1:0:example" transition-magic="0:0;4:-1:0:example" exit-reason="" on_node="node2" call-id="4" rc-code="0" op-status="0" interval="0" last-rc-change="1797778405" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="db_monitor_10000" operation_key="db_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:-1:0:example" transition-magic="0:0;3:-1:0:example" exit-reason="" on_node="node2" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1797778403" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="web" class="systemd" type="nginx">
            <lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node2" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="mail" class="systemd" type="postfix">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node2" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="node3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="power" class="stonith" type="fence_apc">
            <lrm_rsc_op id="power_last_0" operation_key="power_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node3" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="0d4c549aa5debb32f5cc51d9af74e5c5"/>
          </lrm_resource>
          <lrm_resource id="disk" class="ocf" provider="heartbeat" type="Filesystem">
            <lrm_rsc_op id="disk_last_0" operation_key="disk_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node3" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="28a074b61edcb799874b738d3ad1c2a4"/>
          </lrm_resource>
          <lrm_resource id="db" class="systemd" type="postgresql">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:-1:7:example" transition-magic="0:7;1:-1:7:example" exit-reason="" on_node="node3" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1797778403" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="web" class="systemd" type="nginx">
            <lrm_rsc_op id="web_last_0" operation_key="web_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="4:-1:0:example" transition-magic="0:0;4:-1:0:example" exit-reason="" on_node="node3" call-id="4" rc-code="0" op-status="0" interval="0" last-rc-change="1797778405" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="web_monitor_10000" operation_key="web_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:-1:0:example" transition-magic="0:0;3:-1:0:example" exit-reason="" on_node="node3" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1797778403" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
          <lrm_resource id="mail" class="systemd" type="postfix">
            <lrm_rsc_op id="mail_last_0" operation_key="mail_start_0" operation="start" crm_feature_set="3.20.5" transition-key="2:-1:0:example" transition-magic="0:0;2:-1:0:example" exit-reason="" on_node="node3" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1767254400" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="mail_monitor_10000" operation_key="mail_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:-1:0:example" transition-magic="0:0;3:-1:0:example" exit-reason="" on_node="node3" call-id="3" rc-code="0" op-status="0" interval="10000" last-rc-change="1767254400" op-digest="4811cef7f7f94e3a35a70be7916cb2fd"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
