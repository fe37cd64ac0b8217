<!-- The failed monitor is forgotten, and the one before it with the same definition tells that nothing changed: it is not run anew. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="false" execution-date="1700000000">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
    </nodes>
    <resources>
      <clone id="r0">
        <primitive id="r0-p" class="ocf" provider="pacemaker" type="Stateful">
          <meta_attributes id="r0-p-m">
            <nvpair id="r0-p-m-failure-timeout" name="failure-timeout" value="5s"/>
          </meta_attributes>
          <operations>
            <op id="r0-p-monitor-10" name="monitor" interval="10s" role="Unpromoted" on-fail="restart"/>
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="r0-p" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="r0-p_monitor_10000" operation_key="r0-p_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="2:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;2:1:0:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n1" call-id="34" rc-code="0" op-status="0" interval="10000" last-rc-change="1699999401" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="r0-p_last_failure_0" operation_key="r0-p_monitor_10000" operation="monitor" crm_feature_set="3.20.5" transition-key="3:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="4:7;3:1:0:01234567-89ab-cdef-0123-456789abcdef" exit-reason="" on_node="n1" call-id="35" rc-code="7" op-status="4" interval="10000" last-rc-change="1699999402" exec-time="10" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
