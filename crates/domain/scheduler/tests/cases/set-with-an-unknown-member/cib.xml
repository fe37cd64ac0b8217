<!-- r0-p has no history, so there is no resource of that name: the other sets are colocated all the same. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="4" uname="n4"/>
    </nodes>
    <resources>
      <clone id="r0">
        <primitive id="r0-p" class="ocf" provider="pacemaker" type="Dummy"/>
      </clone>
      <group id="r1">
        <primitive id="r1-0" class="ocf" provider="heartbeat" type="IPaddr2"/>
        <primitive id="r1-1" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
    </resources>
    <constraints>
      <rsc_colocation id="colocation1" score="-100">
        <resource_set id="colocation1-s0">
          <resource_ref id="r0-p"/>
        </resource_set>
        <resource_set id="colocation1-s1">
          <resource_ref id="r1-0"/>
        </resource_set>
        <resource_set id="colocation1-s2" sequential="false">
          <resource_ref id="r1-1"/>
        </resource_set>
      </rsc_colocation>
    </constraints>
  </configuration>
</cib>
