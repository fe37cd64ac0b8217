<!-- A start that is pending has no date, and one that failed has: it is the failure that tells the role. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-fencing-enabled" name="fencing-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Stateful"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="a" type="Stateful" class="ocf" provider="pacemaker">
            <lrm_rsc_op id="a_start_0" operation="start" operation_key="a_start_0" interval="0" op-status="-1" rc-code="193" call-id="-1" crm_feature_set="3.20.5" transition-key="2:1:0:dbc3dbdf-240c-4c26-8cfc-0d86416529e6" transition-magic="-1:193;2:1:0:dbc3dbdf-240c-4c26-8cfc-0d86416529e6"/>
            <lrm_rsc_op id="a_last_failure_0" operation="start" operation_key="a_start_0" interval="0" op-status="0" rc-code="9" call-id="1" last-rc-change="1699999000" crm_feature_set="3.20.5" transition-key="1:1:0:dbc3dbdf-240c-4c26-8cfc-0d86416529e6" transition-magic="0:9;1:1:0:dbc3dbdf-240c-4c26-8cfc-0d86416529e6"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
