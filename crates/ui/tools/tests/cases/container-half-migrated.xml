<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <bundle id="r0">
        <podman image="img" replicas="1"/>
        <network ip-range-start="192.168.122.131" host-netmask="24" host-interface="eth0"/>
        <primitive id="r0-p" class="ocf" provider="pacemaker" type="Dummy"/>
      </bundle>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="r0-podman-0" class="ocf" provider="heartbeat" type="podman">
            <lrm_rsc_op id="r0-podman-0_last_0" operation_key="r0-podman-0_monitor_0" operation="monitor" crm_feature_set="3.20.5" transition-key="1:1:7:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:7;1:1:7:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n1" call-id="40" rc-code="7" op-status="0" interval="0" last-rc-change="1699999970" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="r0-podman-0" class="ocf" provider="heartbeat" type="podman">
            <lrm_rsc_op id="r0-podman-0_migrate_to_0" operation_key="r0-podman-0_migrate_to_0" operation="migrate_to" crm_feature_set="3.20.5" transition-key="2:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;2:1:0:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n2" call-id="32" rc-code="0" op-status="0" interval="0" last-rc-change="1699999971" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" migrate_source="n2" migrate_target="n1"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
