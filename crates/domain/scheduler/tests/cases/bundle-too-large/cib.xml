<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="o">
        <nvpair id="o-fencing-enabled" name="fencing-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1"/>
      <node id="n2" uname="n2"/>
    </nodes>
    <resources>
      <bundle id="large">
        <podman image="img" replicas="2147483647"/>
        <network control-port="3121"/>
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="db-m"><nvpair id="db-m-t" name="target-role" value="Stopped"/></meta_attributes>
        </primitive>
        <meta_attributes id="m"><nvpair id="m-t" name="target-role" value="Stopped"/></meta_attributes>
      </bundle>
      <bundle id="none-left">
        <podman image="img" replicas="2"/>
        <network control-port="3122"/>
        <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
      </bundle>
      <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
    </constraints>
  </configuration>
  <status/>
</cib>
