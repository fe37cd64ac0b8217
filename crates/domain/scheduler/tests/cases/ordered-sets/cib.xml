<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="nv-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="d" class="ocf" provider="pacemaker" type="Dummy"></primitive>
    </resources>
    <constraints><rsc_order id="x"><resource_set id="s1" sequential="false"><resource_ref id="a"/><resource_ref id="b"/></resource_set><resource_set id="s2" sequential="false"><resource_ref id="c"/><resource_ref id="d"/></resource_set></rsc_order></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
  </status>
</cib>
