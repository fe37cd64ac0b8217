<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<configuration>
  <crm_config>
    <cluster_property_set id="cib-bootstrap-options">
      <!-- A node that rebooted would return in the middle of the recovery, at another point under each stack. -->
      <nvpair id="fence-action" name="stonith-action" value="off"/>
      <nvpair id="node-action-limit" name="node-action-limit" value="8"/>
    </cluster_property_set>
  </crm_config>
  <resources>
    <primitive id="power" class="stonith" type="fence_lab"/>
  </resources>
  <rsc_defaults>
    <meta_attributes id="resource-defaults">
      <nvpair id="default-stickiness" name="resource-stickiness" value="1000"/>
    </meta_attributes>
  </rsc_defaults>
  <op_defaults>
    <meta_attributes id="operation-defaults">
      <nvpair id="default-timeout" name="timeout" value="120s"/>
    </meta_attributes>
  </op_defaults>
</configuration>
