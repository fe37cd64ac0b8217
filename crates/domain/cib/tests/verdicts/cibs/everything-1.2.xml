<cib validate-with="pacemaker-1.2" epoch="7" num_updates="3" admin_epoch="1" no-quorum-panic="false" remote-clear-port="1234">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="options-enabled" name="stonith_enabled" value="true"/></cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" type="normal"><instance_attributes id="n1-attributes"/></node>
      <node id="2" uname="n2" type="ping" score="7"><utilization id="n2-room"><nvpair id="n2-cpu" name="cpu" value="2"/></utilization></node>
    </nodes>
    <resources>
      <template id="pattern" class="heartbeat" type="x"/>
      <primitive id="p" class="nagios" type="check">
        <operations>
          <op id="p-start" name="start" interval="0" requires="fencing" on-fail="ignore" role="Slave"><instance_attributes id="p-start-parameters"/></op>
        </operations>
      </primitive>
      <primitive id="q" template="pattern"/>
      <master id="m"><group id="g"><primitive id="g1" class="upstart" type="x"/></group></master>
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="p" role="Master">
        <rule id="l1-rule" score-attribute="x" boolean-op="and">
          <expression id="l1-e" attribute="x" operation="lte" value="3" type="number"/>
          <date_expression id="l1-d" operation="in_range" end="2026-01-01"/>
          <date_expression id="l1-f" operation="in_range" start="2026-01-01"><duration id="l1-for" moon="3" yearsdays="4"/></date_expression>
          <rule id-ref="l1-rule"/>
        </rule>
        <rule id="l1-other" score="-INFINITY"><expression id="l1-x" attribute="y" operation="not_defined"/></rule>
        <lifetime><rule id="l1-life" score="1"><date_expression id="l1-s" operation="date_spec"><date_spec id="l1-spec" hours="1" moon="0"/></date_expression></rule></lifetime>
      </rsc_location>
      <rsc_colocation id="co" rsc="p" with-rsc="q" score-attribute="a"/>
      <rsc_colocation id="co-set" score-attribute-mangle="b"><resource_set id="s"><resource_ref id="p"/><resource_ref id="q"/></resource_set></rsc_colocation>
      <rsc_order id="o" first="p" then="q" score="0"><lifetime><rule id-ref="l1-life"/></lifetime></rsc_order>
      <rsc_ticket id="t" rsc="p" ticket="T" loss-policy="freeze"/>
    </constraints>
    <fencing-topology><fencing-level id="f" target="n1" index="1" devices="p"/></fencing-topology>
    <acls>
      <acl_role id="operator">
        <write id="operator-write" xpath="//crm_config"/>
        <deny id="operator-deny" tag="primitive" ref="p" attribute="class"/>
        <read id="operator-read" ref="q"/>
      </acl_role>
      <acl_user id="joe"><role_ref id="operator"/></acl_user>
      <acl_user id="jim"><read id="jim-read" tag="cib"/><write id="jim-write" ref="m"/></acl_user>
    </acls>
  </configuration>
</cib>
