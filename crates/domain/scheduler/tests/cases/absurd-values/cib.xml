<!-- Scores, dates, intervals and counts that nobody can mean. What is left is scheduled. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/><nvpair id="o-d" name="cluster-delay" value="99999999999999999999h"/><nvpair id="o-l" name="shutdown-lock-limit" value="-1 fortnight"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="a-m" score="1e99"><nvpair id="a-p" name="priority" value="99999999999999999999"/><nvpair id="a-s" name="resource-stickiness" value="-99999999999999999999"/><nvpair id="a-t" name="migration-threshold" value="-3"/><nvpair id="a-f" name="failure-timeout" value="P99999999999Y"/></meta_attributes>
        <operations>
          <op id="a-1" name="monitor" interval="99999999999999999999h" timeout="-1"/>
          <op id="a-2" name="monitor" interval="often"/>
          <op id="a-3" name="monitor" interval="P1Y" interval-origin="the day before yesterday"/>
          <op id="a-4" name="monitor" interval="10s" interval-origin="99999-99-99T99:99" start-delay="-10s" timeout="0"/>
        </operations>
      </primitive>
      <clone id="c"><meta_attributes id="c-m"><nvpair id="c-x" name="clone-max" value="-7"/><nvpair id="c-n" name="clone-node-max" value="99999999999999999999"/></meta_attributes><primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/></clone>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="web" node="n1" score="INFINITYY"/>
      <rsc_location id="l2" rsc="web" node="n2" score="99999999999999999999"/>
      <rsc_location id="l3" rsc="a"><rule id="l3-r" score="100"><date_expression id="l3-e" operation="in_range" start="99999-99-99" end="0000-00-00"/></rule></rsc_location>
      <rsc_location id="l4" rsc="a"><rule id="l4-r" score="much"><date_expression id="l4-e" operation="date_spec"><date_spec id="l4-s" hours="99-1" weekdays="-5"/></date_expression></rule></rsc_location>
      <rsc_colocation id="k" rsc="a" with-rsc="web" score="--1"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="t"><nvpair id="t-1" name="fail-count-web#monitor_99999999999999999999" value="99999999999999999999"/><nvpair id="t-2" name="last-failure-web#monitor_10000" value="-99999999999999999999"/><nvpair id="t-3" name="shutdown" value="soon"/></instance_attributes></transient_attributes></node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="99999999999999999999" rc-code="0" op-status="0" interval="0" last-rc-change="-99999999999999999999"/></lrm_resource></lrm_resources></lrm></node_state>
  </status>
</cib>
