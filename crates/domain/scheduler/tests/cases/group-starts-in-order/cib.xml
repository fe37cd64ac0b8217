<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="nv-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="n1" uname="n1"/><node id="n2" uname="n2"/><node id="n3" uname="n3"/></nodes>
    <resources>
      <group id="g">
      <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"></primitive>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="web-monitor" name="monitor" interval="10s"/></operations></primitive>
      </group>
    </resources>
    <constraints></constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"></node_state>
  </status>
</cib>
