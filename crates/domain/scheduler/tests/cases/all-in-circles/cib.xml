<!-- Whatever can refer to itself does, at once or by a detour. What refers to nothing is scheduled. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <template id="t" template="t"/>
      <primitive id="x" template="t"/>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="box" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="box-m"><nvpair id="box-c" name="container" value="box"/></meta_attributes></primitive>
      <group id="g"><primitive id="g1" class="ocf" provider="pacemaker" type="Dummy"/><primitive id="g2" class="ocf" provider="pacemaker" type="Dummy"/></group>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_colocation id="k1" rsc="a" with-rsc="b" score="INFINITY"/><rsc_colocation id="k2" rsc="b" with-rsc="c" score="INFINITY"/><rsc_colocation id="k3" rsc="c" with-rsc="a" score="-INFINITY"/>
      <rsc_order id="o1" first="a" then="b"/><rsc_order id="o2" first="b" then="c"/><rsc_order id="o3" first="c" then="a"/>
      <rsc_order id="o4" first="g2" then="g1"/><rsc_order id="o5" first="g" then="g"/><rsc_colocation id="k4" rsc="g" with-rsc="g" score="INFINITY"/>
      <rsc_location id="l" rsc="tag1" node="n1" score="5"/>
      <rsc_order id="o6"><resource_set id="s"><resource_ref id="tag1"/><resource_ref id="web"/></resource_set></rsc_order>
    </constraints>
    <tags><tag id="tag1"><obj_ref id="tag2"/></tag><tag id="tag2"><obj_ref id="tag1"/></tag></tags>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
