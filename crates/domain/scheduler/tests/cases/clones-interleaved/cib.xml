<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <clone id="base"><meta_attributes id="b"><nvpair id="b-interleave" name="interleave" value="true"/></meta_attributes><primitive id="base-one" class="ocf" provider="pacemaker" type="Dummy"></primitive></clone>
      <clone id="user"><meta_attributes id="u"><nvpair id="u-interleave" name="interleave" value="true"/></meta_attributes><primitive id="user-one" class="ocf" provider="pacemaker" type="Dummy"></primitive></clone>
    </resources>
    <constraints><rsc_order id="r" first="base" then="user"/><rsc_colocation id="c" rsc="user" with-rsc="base" score="INFINITY"/><rsc_location id="l" rsc="base" node="n3" score="-INFINITY"/></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
  </status>
</cib>
