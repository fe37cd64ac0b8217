<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="nv-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/></nodes>
    <resources>
      <bundle id="web"><podman image="here:5000/web" replicas="3"/><network control-port="3121"/><primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/></bundle>
    </resources>
    <constraints></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="n1"><lrm_resources>
      <lrm_resource id="web-podman-0" type="podman" class="ocf" provider="heartbeat"><lrm_rsc_op id="web-podman-0_monitor_30000" operation_key="web-podman-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="10:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;10:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="10" rc-code="0" op-status="0" interval="30000" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="web-0" type="remote" class="ocf" provider="pacemaker" container="web-podman-0"><lrm_rsc_op id="web-0_monitor_30000" operation_key="web-0_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="11:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;11:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="11" rc-code="0" op-status="0" interval="30000" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="web-podman-2" type="podman" class="ocf" provider="heartbeat"><lrm_rsc_op id="web-podman-2_monitor_30000" operation_key="web-podman-2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="12:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;12:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="12" rc-code="0" op-status="0" interval="30000" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="web-2" type="remote" class="ocf" provider="pacemaker" container="web-podman-2"><lrm_rsc_op id="web-2_monitor_30000" operation_key="web-2_monitor_30000" operation="monitor" crm_feature_set="3.20.5" transition-key="13:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;13:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="13" rc-code="0" op-status="0" interval="30000" last-rc-change="999000"/></lrm_resource>
    </lrm_resources></lrm></node_state>
    <node_state id="web-0" uname="web-0" remote_node="true" in_ccm="true"><lrm id="web-0"><lrm_resources><lrm_resource id="app" type="Dummy" class="ocf" provider="pacemaker">
      <lrm_rsc_op id="app_monitor_10000" operation_key="app_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="5" rc-code="0" op-status="0" interval="10000" last-rc-change="999000"/>
    </lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="n2"><lrm_resources><lrm_resource id="app" type="Dummy" class="ocf" provider="pacemaker">
      <lrm_rsc_op id="app_monitor_10000" operation_key="app_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="2:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;2:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="6" rc-code="0" op-status="0" interval="10000" last-rc-change="999000"/>
    </lrm_resource></lrm_resources></lrm></node_state>
    <node_state id="web-2" uname="web-2" remote_node="true" in_ccm="true"><lrm id="web-2"><lrm_resources><lrm_resource id="app" type="Dummy" class="ocf" provider="pacemaker">
      <lrm_rsc_op id="app_monitor_10000" operation_key="app_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;3:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="7" rc-code="0" op-status="0" interval="10000" last-rc-change="999000"/>
    </lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
