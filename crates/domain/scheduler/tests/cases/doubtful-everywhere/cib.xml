<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="options"><nvpair id="fencing" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes>
      <node id="1" uname="n1"><instance_attributes id="n1a"><nvpair id="n1d" name="resource-discovery-enabled" value="false"/></instance_attributes></node>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="am"><nvpair id="amt" name="target-role" value="default"/></meta_attributes>
        <operations><op id="as" name="start" interval="0" on-fail="fence"/></operations>
      </primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="bm"><nvpair id="bmt" name="target-role" value="Master"/></meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="influence" rsc="a" with-rsc="b" score="1" influence="much"/>
      <rsc_colocation id="ordering" score="1"><resource_set id="set" ordering="listed"><resource_ref id="a"/><resource_ref id="b"/></resource_set></rsc_colocation>
      <rsc_location id="no-score" rsc="a"><rule id="no-score-rule"><expression id="no-score-e" attribute="x" operation="defined"/></rule></rsc_location>
      <rsc_location id="no-role" rsc="a"><rule id="no-role-rule" score="1" role="Boss"><expression id="no-role-e" attribute="x" operation="defined"/></rule></rsc_location>
    </constraints>
    <op_defaults><meta_attributes id="od"><rule id="odr"><expression id="ode" attribute="x" operation="defined"/></rule><nvpair id="odt" name="timeout" value="9s"/></meta_attributes><meta_attributes id="of"><nvpair id="off" name="on-fail" value="panic"/></meta_attributes></op_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
