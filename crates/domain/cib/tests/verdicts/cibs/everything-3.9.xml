<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="3" admin_epoch="1" remote-tls-port="9898" have-quorum="1" cib-last-written="Mon Jan  5 10:00:00 2026" update-origin="n1" update-client="cibadmin" update-user="root" dc-uuid="1" execution-date="1700000000">
  <configuration>
    <crm_config>
      <cluster_property_set id="options" score="5">
        <rule id="options-rule" boolean-op="or" score="INFINITY">
          <date_expression id="options-when" operation="in_range" start="2026-01-01" end="2026-02-01"/>
          <date_expression id="options-hours" operation="date_spec">
            <date_spec id="options-spec" hours="9-16" weekdays="1-5" minutes="0" yeardays="1-10"/>
          </date_expression>
        </rule>
        <nvpair id="options-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="options-infra" name="cluster-infrastructure" value="corosync"/>
        <nvpair id-ref="options-enabled"/>
      </cluster_property_set>
      <cluster_property_set id-ref="options"/>
    </crm_config>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <rule id="rsc-rule"><rsc_expression id="rsc-kind" class="ocf" provider="heartbeat" type="IPaddr2"/></rule>
        <nvpair id="rsc-stickiness" name="resource-stickiness" value="10"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-options">
        <rule id="op-rule" score-attribute="x"><op_expression id="op-kind" name="monitor" interval="10s"/></rule>
        <nvpair id="op-timeout" name="timeout" value="20s"/>
      </meta_attributes>
    </op_defaults>
    <nodes>
      <node id="1" uname="n1" type="member" description="first" score="1">
        <instance_attributes id="n1-attributes"><nvpair id="n1-standby" name="standby" value="off"/></instance_attributes>
        <utilization id="n1-room"><nvpair id="n1-memory" name="memory" value="100"/></utilization>
      </node>
      <node id="2" uname="n2"/>
      <node id="r" uname="r" type="remote"/>
    </nodes>
    <resources>
      <template id="pattern" class="ocf" provider="pacemaker" type="Dummy">
        <operations id="pattern-ops"><op id="pattern-monitor" name="monitor" interval="10s"/></operations>
      </template>
      <primitive id="p" template="pattern" description="one">
        <meta_attributes id="p-meta"><nvpair id="p-target" name="target-role" value="Started"/></meta_attributes>
        <utilization id="p-room"><nvpair id="p-memory" name="memory" value="7"/></utilization>
        <operations id-ref="pattern-ops"/>
        <instance_attributes id="p-parameters">
          <rule id="p-rule" role="Promoted"><expression id="p-where" attribute="#uname" operation="eq" value="n1" type="integer" value-source="literal"/></rule>
          <nvpair id="p-fake" name="fake"/>
        </instance_attributes>
        <instance_attributes id-ref="n1-attributes"/>
      </primitive>
      <group id="g">
        <meta_attributes id="g-meta"/>
        <primitive id="g1" class="lsb" type="a"/>
        <primitive id="g2" class="systemd" type="b">
          <operations>
            <op id="g2-start" name="start" interval="0" timeout="30s" start-delay="1s" enabled="true" record-pending="false" role="Started" on-fail="demote">
              <meta_attributes id="g2-start-meta"><nvpair id="g2-x" name="x" value="y"/></meta_attributes>
              <instance_attributes id="g2-start-parameters"><nvpair id="g2-level" name="OCF_CHECK_LEVEL" value="10"/></instance_attributes>
            </op>
            <op id="g2-monitor" name="monitor" interval="10" interval-origin="2026-01-01" on-fail="restart-container"/>
          </operations>
        </primitive>
      </group>
      <clone id="c"><primitive id="c1" class="stonith" type="fence_xvm"/></clone>
      <clone id="c-of-group"><group id="cg"><primitive id="cg1" class="ocf" provider="x" type="y"/></group></clone>
      <master id="m"><meta_attributes id="m-meta"/><primitive id="m1" class="ocf" provider="pacemaker" type="Stateful"/></master>
      <bundle id="b" description="httpd">
        <docker image="pcmk:http" replicas="3" replicas-per-host="1" masters="1" run-command="/x" network="host" options="--log"/>
        <network ip-range-start="192.168.122.131" control-port="3121" host-interface="eth0" host-netmask="24" add-host="true">
          <port-mapping id="b-port" port="80" internal-port="8080"/>
          <port-mapping id="b-range" range="100-200"/>
        </network>
        <storage>
          <storage-mapping id="b-root" source-dir-root="/var/local" target-dir="/var/www" options="rw"/>
          <storage-mapping id="b-log" source-dir="/var/log" target-dir="/log"/>
        </storage>
        <primitive id="b1" class="ocf" provider="heartbeat" type="apache"/>
      </bundle>
      <bundle id="b2"><podman image="x" promoted-max="2"/></bundle>
      <bundle id="b3"><rkt image="x"/></bundle>
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="p" node="n1" score="INFINITY" resource-discovery="exclusive"/>
      <rsc_location id="l2" rsc-pattern="^g" role="Promoted">
        <rule id="l2-rule" score="-7">
          <expression id="l2-e" attribute="x" operation="defined"/>
          <rule id="l2-inner"><date_expression id="l2-d" operation="gt" start="2026-01-01"/></rule>
          <date_expression id="l2-f" operation="in_range" start="2026-01-01"><duration id="l2-for" hours="3"/></date_expression>
        </rule>
        <lifetime><rule id="l2-life"><date_expression id="l2-until" operation="lt" end="2030-01-01"/></rule></lifetime>
      </rsc_location>
      <rsc_location id="l3" node="n1" score="1">
        <resource_set id="l3-set" require-all="false"><resource_ref id="p"/><resource_ref id="g"/></resource_set>
      </rsc_location>
      <rsc_location id="l4" rsc="g"><rule id-ref="l2-rule"/></rsc_location>
      <rsc_colocation id="co1" score="-INFINITY" rsc="p" with-rsc="g" node-attribute="rack" rsc-role="Started" with-rsc-role="Unpromoted" influence="true"/>
      <rsc_colocation id="co2">
        <resource_set id="co2-a" sequential="true" role="Master"><resource_ref id="p"/></resource_set>
        <resource_set id="co2-b" score="3"><resource_ref id="c"/></resource_set>
        <resource_set id-ref="l3-set"/>
      </rsc_colocation>
      <rsc_order id="o1" first="p" then="g" first-action="start" then-action="promote" kind="Mandatory" symmetrical="0" require-all="1"/>
      <rsc_order id="o2" score="10"><resource_set id="o2-set" ordering="listed" action="stop" kind="Serialize"><resource_ref id="b"/></resource_set></rsc_order>
      <rsc_ticket id="t1" rsc="m" rsc-role="Slave" ticket="A" loss-policy="fence"/>
      <rsc_ticket id="t2" ticket="B"><resource_set id="t2-set"><resource_ref id="p"/></resource_set></rsc_ticket>
    </constraints>
    <fencing-topology>
      <fencing-level id="f1" target="n1" index="1" devices="c1,x.y"/>
      <fencing-level id="f2" target-pattern="n.*" index="12" devices="c1"/>
      <fencing-level id="f3" target-attribute="rack" target-value="7" index="3" devices="a_b"/>
    </fencing-topology>
    <acls>
      <acl_role id="reader" description="reads">
        <acl_permission id="reader-all" kind="read" xpath="/cib" description="all"/>
        <acl_permission id="reader-not" kind="deny" object-type="nvpair" attribute="value"/>
        <acl_permission id="reader-p" kind="write" reference="p"/>
      </acl_role>
      <acl_target id="joe" name="joe"><role id="reader"/></acl_target>
      <acl_group id="wheel"><role id="reader"/></acl_group>
    </acls>
    <tags><tag id="all"><obj_ref id="p"/><obj_ref id="nowhere"/></tag></tags>
    <alerts>
      <alert id="a1" path="/bin/true" description="tells">
        <select>
          <select_nodes/>
          <select_attributes><attribute id="a1-standby" name="standby"/></select_attributes>
          <select_fencing/>
          <select_resources/>
        </select>
        <meta_attributes id="a1-meta"><nvpair id="a1-timeout" name="timeout" value="15s"/></meta_attributes>
        <recipient id="a1-file" value="/dev/null" description="nobody">
          <instance_attributes id="a1-file-parameters"><nvpair id="a1-debug" name="debug" value="false"/></instance_attributes>
        </recipient>
        <instance_attributes id="a1-parameters"/>
      </alert>
    </alerts>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true"><whatever primitive="x">text</whatever></node_state>
  </status>
</cib>
