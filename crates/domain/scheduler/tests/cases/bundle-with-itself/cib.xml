<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config/>
    <nodes/>
    <resources>
      <bundle id="box">
        <podman image="img" replicas="3"/>
        <network control-port="3121"/>
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
      </bundle>
    </resources>
    <constraints>
      <rsc_colocation id="itself" score="-100">
        <resource_set id="itself-1" sequential="false"><resource_ref id="db"/></resource_set>
        <resource_set id="itself-2" role="Promoted"><resource_ref id="box"/></resource_set>
      </rsc_colocation>
    </constraints>
  </configuration>
  <status>
    <node_state remote_node="true" id="box-0" uname="box-0" in_ccm="true" node_fenced="0">
      <lrm id="box-0"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy">
        <lrm_rsc_op id="db_monitor_10000" operation_key="db_monitor_10000" operation="monitor" interval="10000" call-id="48" rc-code="0" op-status="0" last-rc-change="999000" transition-key="7:1:0:a" transition-magic="0:0;7:1:0:a" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
      </lrm_resource></lrm_resources></lrm>
    </node_state>
  </status>
</cib>
