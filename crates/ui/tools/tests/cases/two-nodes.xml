<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" epoch="5" num_updates="9" admin_epoch="0" have-quorum="1" dc-uuid="1" cib-last-written="Sun Nov 22 04:00:00 2026" update-origin="one" update-client="cibadmin" update-user="root">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="p1" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="p2" name="dc-version" value="3.0.2"/>
        <nvpair id="p3" name="fencing-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="one"/>
      <node id="2" uname="two"/>
    </nodes>
    <resources>
      <primitive id="fencing" class="stonith" type="fence_lab"/>
      <group id="web">
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
          <operations><op id="address-monitor" name="monitor" interval="10s"/></operations>
        </primitive>
        <primitive id="server" class="ocf" provider="heartbeat" type="apache"/>
      </group>
      <primitive id="spare" class="ocf" provider="heartbeat" type="Dummy">
        <meta_attributes id="spare-meta"><nvpair id="spare-role" name="target-role" value="Stopped"/></meta_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="one" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="two" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
