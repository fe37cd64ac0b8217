<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <rsc_defaults>
      <meta_attributes id="rsc-defaults">
        <nvpair id="rsc-defaults-migration-threshold" name="migration-threshold" value="1"/>
      </meta_attributes>
    </rsc_defaults>
    <nodes>
      <node id="1" uname="n1"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_xvm"/>
      <bundle id="box">
        <docker image="img" replicas="1" promoted-max="1"/>
        <network ip-range-start="192.168.122.131" host-netmask="24" host-interface="eth0"/>
        <primitive id="box-p" class="ocf" provider="pacemaker" type="Stateful"/>
      </bundle>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state remote_node="true" id="box-0" uname="box-0" in_ccm="false">
      <transient_attributes id="box-0">
        <instance_attributes id="box-0-t">
          <nvpair id="box-0-t-fail-count-box-p.stop_0" name="fail-count-box-p#stop_0" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="box-0">
        <lrm_resources>
          <lrm_resource id="box-p" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="box-p_last_failure_0" operation_key="box-p_monitor_11000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:1:8:01234567-89ab-cdef-0123-456789abcdef" transition-magic="4:9;3:1:8:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="box-0" call-id="24" rc-code="9" op-status="4" interval="11000" last-rc-change="1699999402" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
