<!-- Only the connection is said to run: the bundle is nowhere, and is placed after what runs. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="o">
        <nvpair id="o-fencing-enabled" name="fencing-enabled" value="false"/>
        <nvpair id="o-placement" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <bundle id="box">
        <podman image="img" replicas="1"/>
        <network ip-range-start="10.0.0.1"/>
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
      </bundle>
      <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="l" rsc="app" node="n1" score="-1"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="box-0" class="ocf" provider="pacemaker" type="remote">
            <lrm_rsc_op id="box-0_last_0" operation_key="box-0_start_0" operation="start" crm_feature_set="3.20.5" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="1" rc-code="0" op-status="0" interval="0"/>
          </lrm_resource>
          <lrm_resource id="app" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="app_last_0" operation_key="app_start_0" operation="start" crm_feature_set="3.20.5" transition-key="2:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;2:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="2" rc-code="0" op-status="0" interval="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
