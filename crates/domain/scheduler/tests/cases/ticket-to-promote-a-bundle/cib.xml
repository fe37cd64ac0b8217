<!-- The ticket is the bundle's, not its instances': they may be promoted. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-symmetric-cluster" name="symmetric-cluster" value="false"/>
        <nvpair id="options-placement-strategy" name="placement-strategy" value="minimal"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
    </nodes>
    <resources>
      <bundle id="r0">
        <docker image="img" replicas="1" promoted-max="1"/>
        <network control-port="3121"/>
        <primitive id="r0-p" class="ocf" provider="pacemaker" type="Stateful"/>
      </bundle>
      <primitive id="r1" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="location0" rsc="tag0" node="n1" score="0"/>
      <rsc_colocation id="colocation0" score="1">
        <resource_set id="colocation0-s0">
          <resource_ref id="r0"/>
          <resource_ref id="r1"/>
        </resource_set>
      </rsc_colocation>
      <rsc_ticket id="ticket0" rsc="r0" ticket="t1" rsc-role="Promoted" loss-policy="demote"/>
    </constraints>
    <tags>
      <tag id="tag0">
        <obj_ref id="r1"/>
      </tag>
    </tags>
  </configuration>
</cib>
