<cib admin_epoch="0" epoch="7" num_updates="3" validate-with="none" crm_feature_set="3.16.1">
  <configuration>
    <!-- how the cluster behaves -->
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="opt-a" name="stonith-enabled" value="false"/>
        <nvpair id="opt-b" name="batch-limit" value="10"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-standby" name="standby" value="off"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <!-- an address -->
        <instance_attributes id="ip-params">
          <nvpair id="ip-addr" name="ip" value="10.0.0.1"/>
          <nvpair id="ip-mask" name="cidr_netmask" value="24"/>
        </instance_attributes>
        <operations>
          <op id="ip-monitor" name="monitor" interval="10s"/>
          <op id="ip-start" name="start" interval="0" timeout="20s"/>
        </operations>
        <meta_attributes id="ip-meta">
          <nvpair id="ip-role" name="target-role" value="Started"/>
          <nvpair id="ip-score" name="x" value="5" score="7"/>
        </meta_attributes>
      </primitive>
      <group id="grp">
        <primitive id="a" class="lsb" type="a"/>
        <primitive id="b" class="lsb" type="b"/>
        <primitive id="c" class="lsb" type="c">
          <meta_attributes id-ref="ip-meta"/>
        </primitive>
        <primitive class="lsb" type="no-id"/>
        <primitive class="lsb" type="no-id-either"/>
      </group>
      <!-- the last -->
    </resources>
    <constraints>
      <rsc_location id="loc" rsc="ip" node="node1" score="100"/>
      <rsc_order id="ord" first="ip" then="grp" kind="Mandatory"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="def-stick" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" join="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="ip_last_0" operation="start" call-id="5" rc-code="0"/>
            <lrm_rsc_op id="ip_monitor_10000" operation="monitor" call-id="7" rc-code="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-ping" name="ping" value="100"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node2" in_ccm="false" crmd="offline" join="down"/>
  </status>
</cib>
