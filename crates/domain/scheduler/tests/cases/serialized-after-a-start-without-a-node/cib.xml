<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config/>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_xvm"/>
      <primitive id="homeless" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="ban" rsc="homeless" node="n1" score="-INFINITY"/>
      <rsc_order id="in-turn" kind="Serialize"><resource_set id="set"><resource_ref id="homeless"/><resource_ref id="web"/></resource_set></rsc_order>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="false" crmd="offline" join="member" expected="member">
      <lrm id="2"><lrm_resources>
        <lrm_resource id="homeless" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="homeless_last_0" operation_key="homeless_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" crm_feature_set="3.20.5" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
        <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" crm_feature_set="3.20.5" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
      </lrm_resources></lrm>
    </node_state>
  </status>
</cib>
