<!-- r2 was migrated to n1 and stopped on n2. A clean-up has left only a probe on n1, which finds it running: nothing restarts. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="2" have-quorum="true" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="fencing" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="r2" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="r2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="r2_last_0" operation_key="r2_monitor_0" operation="monitor" crm-debug-origin="crm_simulate" crm_feature_set="3.20.5" transition-key="2:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" transition-magic="0:0;2:-1:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx" exit-reason="" on_node="n1" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1699999980" exec-time="0" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="r2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="r2_migrate_to_0" operation_key="r2_migrate_to_0" operation="migrate_to" crm_feature_set="3.20.5" transition-key="2:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;2:1:0:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n2" call-id="15" rc-code="0" op-status="0" interval="0" last-rc-change="1699999971" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" migrate_source="n2" migrate_target="n1"/>
            <lrm_rsc_op id="r2_last_0" operation_key="r2_stop_0" operation="stop" crm_feature_set="3.20.5" transition-key="3:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;3:1:0:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n2" call-id="16" rc-code="0" op-status="0" interval="0" last-rc-change="1699999972" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
