<!-- rsc2, which failed, runs in rsc1, and that in container1: all of them have failed too often. -->
<cib epoch="11" num_updates="59" admin_epoch="0" validate-with="pacemaker-4.0" cib-last-written="Sun Dec 16 22:00:23 2012" have-quorum="1" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="node1" uname="node1"/>
    </nodes>
    <resources>
      <group id="container-group">
        <meta_attributes id="container-group-meta_attributes">
          <nvpair id="container-group-container" name="container" value="container1"/>
        </meta_attributes>
        <primitive id="container1" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="rsc1" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="rsc2" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="x101-block-1">
            <nvpair id="x101-pair-2" name="container" value="rsc1"/>
          </meta_attributes>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="node1" uname="node1" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="crm_simulate">
      <transient_attributes id="node1">
        <instance_attributes id="node1">
          <nvpair id="x810-pair-2" name="fail-count-rsc2#start_0" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
