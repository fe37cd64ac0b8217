<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-fencing-enabled" name="fencing-enabled" value="true"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <bundle id="box"><podman image="img" replicas="2" promoted-max="1"/><network ip-range-start="10.0.0.1"/><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></bundle>
      <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="fence" class="stonith" type="fence_xvm"/>
    </resources>
    <constraints><rsc_location id="l" rsc="box" node="n3" score="-INFINITY"/><rsc_colocation id="c" rsc="app" with-rsc="box" score="INFINITY"/><rsc_order id="r" first="box" then="app"/></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
  </status>
</cib>
