<!-- Two states of n1, one of a node that nobody knows; a resource active in two places, one started and stopped at once, one on a node that never was a member. What is left makes sense and is scheduled. -->
<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.5" admin_epoch="0" epoch="1" num_updates="0" have-quorum="true" execution-date="1000000">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources>
      <primitive id="twice" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="both" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
      <lrm_resource id="twice" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="twice_last_0" operation_key="twice_start_0" operation="start" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="5" rc-code="0" op-status="0" interval="0" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="both" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="both_last_0" operation_key="both_start_0" operation="start" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="6" rc-code="0" op-status="0" interval="0" last-rc-change="999000"/><lrm_rsc_op id="both_last_0" operation_key="both_stop_0" operation="stop" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="6" rc-code="0" op-status="0" interval="0" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="both" class="lsb" type="another"><lrm_rsc_op id="both_last_0" operation_key="nonsense" operation="promote" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="77:99;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="-7" rc-code="99" op-status="77" interval="0" last-rc-change="999000"/></lrm_resource>
    </lrm_resources></lrm></node_state>
    <node_state id="1" uname="n1" in_ccm="false" crmd="offline" join="down" expected="down"/>
    <node_state id="9" uname="ghost" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="9"><lrm_resources>
      <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0" operation="start" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="7" rc-code="0" op-status="0" interval="0" last-rc-change="999000"/></lrm_resource>
    </lrm_resources></lrm></node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="2"><lrm_resources>
      <lrm_resource id="twice" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="twice_last_0" operation_key="twice_start_0" operation="start" transition-key="1:1:0:01234567-89ab-cdef-0123-456789abcdef" transition-magic="0:0;1:1:0:01234567-89ab-cdef-0123-456789abcdef" call-id="8" rc-code="0" op-status="0" interval="0" last-rc-change="999000"/></lrm_resource>
      <lrm_resource id="nobody" class="ocf" provider="pacemaker" type="Dummy"/>
      <lrm_resource class="ocf" provider="pacemaker" type="Dummy"/>
    </lrm_resources></lrm></node_state>
    <node_state id="3" uname="n3" in_ccm="sideways" crmd="-5" join="" expected="never"/>
    <node_state uname="n3"/>
    <tickets><ticket_state/></tickets>
  </status>
</cib>
