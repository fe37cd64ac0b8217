<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-fencing" name="fencing-enabled" value="true"/>
        <nvpair id="o-dc" name="dc-version" value="3.0.2"/>
        <nvpair id="o-one" name="cluster-name" value="test"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lab">
        <instance_attributes id="power-params">
          <nvpair id="power-hosts" name="pcmk_host_list" value="n1 n2 n3"/>
        </instance_attributes>
        <operations><op id="power-monitor" name="monitor" interval="60s"/></operations>
      </primitive>
      <primitive id="db" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="db-meta"><nvpair id="db-m" name="priority" value="1"/></meta_attributes>
        <operations><op id="db-monitor" name="monitor" interval="30s" timeout="20s"/></operations>
      </primitive>
      <group id="site">
        <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy">
          <operations><op id="ip-monitor" name="monitor" interval="30s" timeout="20s"/></operations>
        </primitive>
        <primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
          <operations><op id="web-monitor" name="monitor" interval="30s" timeout="20s"/></operations>
        </primitive>
      </group>
      <clone id="base">
        <meta_attributes id="base-meta"><nvpair id="base-i" name="interleave" value="true"/></meta_attributes>
        <primitive id="fs" class="ocf" provider="pacemaker" type="Dummy">
          <operations><op id="fs-monitor" name="monitor" interval="30s" timeout="20s"/></operations>
        </primitive>
      </clone>
      <clone id="data">
        <meta_attributes id="data-meta"><nvpair id="data-p" name="promotable" value="true"/><nvpair id="data-i" name="interleave" value="true"/></meta_attributes>
        <primitive id="disk" class="ocf" provider="pacemaker" type="Stateful">
          <operations><op id="disk-p" name="monitor" interval="30s" timeout="20s" role="Promoted"/><op id="disk-u" name="monitor" interval="31s" timeout="20s" role="Unpromoted"/></operations>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="prefer" rsc="site" node="n1" score="100"/>
      <rsc_colocation id="site-with-db" rsc="site" with-rsc="db" score="INFINITY"/>
      <rsc_order id="db-first" first="db" then="site"/>
      <rsc_order id="base-first" first="base" then="data"/>
    </constraints>
  </configuration>
  <status/>
</cib>
