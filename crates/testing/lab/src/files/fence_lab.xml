<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<resource-agent name="fence_lab" shortdesc="Power switch of a lab">
  <longdesc>Cuts the power of the lab's machines. An answer comes when nothing of the machine runs any more.</longdesc>
  <vendor-url/>
  <parameters>
    <parameter name="action" required="1">
      <getopt mixed="-o ACTION"/>
      <content type="string" default="reboot"/>
      <shortdesc lang="en">What to do</shortdesc>
    </parameter>
    <parameter name="plug" required="1" obsoletes="port">
      <getopt mixed="-n PLUG"/>
      <content type="string"/>
      <shortdesc lang="en">Name of the machine</shortdesc>
    </parameter>
  </parameters>
  <actions>
    <action name="on" automatic="0"/>
    <action name="off"/>
    <action name="reboot"/>
    <action name="status"/>
    <action name="list"/>
    <action name="monitor"/>
    <action name="metadata"/>
    <action name="validate-all"/>
  </actions>
</resource-agent>
