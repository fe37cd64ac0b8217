<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="7" num_updates="3" admin_epoch="1">
  <configuration>
    <alerts><alert id="a" path="/x"><recipient id="a-r" value="v"/></alert></alerts>
    <crm_config>
      <cluster_property_set id="options" score="-1">
        <nvpair id="options-enabled" name="fencing-enabled" value="true"/>
        <nvpair id="options-action" name="stonith-action" value="off"/>
        <rule id="options-rule"><date_expression id="options-d" operation="in_range" end="2027-01-01"/></rule>
      </cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="n1" type="member"/></nodes>
    <resources>
      <primitive id="p" class="ocf" provider="pacemaker" type="Dummy">
        <operations><op id="p-monitor" name="monitor" interval="10s" timeout="20s"><meta_attributes id="p-m-meta"><nvpair id="p-m-x" name="x" value="1"/></meta_attributes></op></operations>
        <instance_attributes id="p-i"><nvpair id="p-fake" name="fake" value="x"/></instance_attributes>
        <utilization id="p-u"><nvpair id="p-cpu" name="cpu" value="1"/></utilization>
        <meta_attributes id="p-m"><nvpair id="p-t" name="target-role" value="Started"/></meta_attributes>
      </primitive>
      <clone id="c"><meta_attributes id="c-m"><nvpair id="c-p" name="promotable" value="true"/></meta_attributes><primitive id="c1" class="ocf" provider="pacemaker" type="Stateful"/></clone>
      <bundle id="b"><podman image="x" replicas="2" promoted-max="1"/><network control-port="3121"/></bundle>
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="p"><rule id="l1-rule" score="5"><expression id="l1-e" attribute="x" operation="not_defined"/></rule></rsc_location>
      <rsc_colocation id="co" rsc="p" with-rsc="c" score="1" influence="0"/>
      <rsc_order id="o" kind="Optional" first="p" then="c"/>
    </constraints>
    <fencing-topology><fencing-level id="f" target="n1" index="9" devices="p"/></fencing-topology>
    <tags><tag id="t"><obj_ref id="p"/></tag></tags>
  </configuration>
  <status/>
</cib>
