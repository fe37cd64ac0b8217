<!-- Of three nodes n4 has more room than n1, and neither has more than n3: who is compared with whom decides. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-fencing-enabled" name="fencing-enabled" value="false"/>
        <nvpair id="options-placement-strategy" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <utilization id="n1-u">
          <nvpair id="n1-u-cpu" name="cpu" value="1"/>
        </utilization>
      </node>
      <node id="3" uname="n3">
        <utilization id="n3-u">
          <nvpair id="n3-u-memory" name="memory" value="512"/>
        </utilization>
      </node>
      <node id="4" uname="n4">
        <utilization id="n4-u">
          <nvpair id="n4-u-cpu" name="cpu" value="2"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="r1" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="4" uname="n4" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
