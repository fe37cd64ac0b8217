<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<resource-agent name="address" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">
Adds an IPv4 or IPv6 address to a network interface, and announces it to the neighbours. It takes the parameters of
ocf:heartbeat:IPaddr2 and runs no other program, so its actions take milliseconds. Clones that share one address
(CLUSTERIP) and InfiniBand are not supported.
  </longdesc>
  <shortdesc lang="en">Floating IP address</shortdesc>
  <parameters>
    <parameter name="ip" unique-group="address" required="1">
      <longdesc lang="en">
The IPv4 or IPv6 address, without a prefix length.
      </longdesc>
      <shortdesc lang="en">IP address</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="nic" unique-group="address">
      <longdesc lang="en">
The interface that gets the address. By default it is taken from the route to the directly connected network that
contains the address. Required for a link-local IPv6 address. The form INTERFACE:LABEL overrides iflabel.
      </longdesc>
      <shortdesc lang="en">Network interface</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="cidr_netmask">
      <longdesc lang="en">
The prefix length, such as 24. By default it is taken from the routing table. IPv4 also accepts a dotted netmask.
      </longdesc>
      <shortdesc lang="en">Prefix length</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="netmask">
      <deprecated><replaced-with name="cidr_netmask"/></deprecated>
      <longdesc lang="en">
Used if cidr_netmask is not set.
      </longdesc>
      <shortdesc lang="en">Former name of cidr_netmask</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="proto">
      <longdesc lang="en">
Restricts the route lookup to routes of this protocol, such as kernel.
      </longdesc>
      <shortdesc lang="en">Routing protocol</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="broadcast">
      <longdesc lang="en">
The broadcast address. '+' sets all host bits and '-' clears them. The default is the broadcast address of the
interface's own address in that network.
      </longdesc>
      <shortdesc lang="en">IPv4 broadcast address</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="iflabel">
      <longdesc lang="en">
Labels the address INTERFACE:LABEL. The whole label may have 15 bytes.
      </longdesc>
      <shortdesc lang="en">IPv4 address label</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="network_namespace" unique-group="address">
      <longdesc lang="en">
The name of an existing network namespace, as in 'ip netns list', that contains the interface.
      </longdesc>
      <shortdesc lang="en">Network namespace</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="noprefixroute">
      <longdesc lang="en">
Keeps the kernel from adding a route to the address's network.
      </longdesc>
      <shortdesc lang="en">Add no prefix route</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="nodad">
      <longdesc lang="en">
Makes an IPv6 address usable at once. Otherwise a start waits for duplicate address detection, which takes one to
two seconds, and fails if another host has the address.
      </longdesc>
      <shortdesc lang="en">Skip IPv6 duplicate address detection</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="preferred_lft">
      <longdesc lang="en">
Seconds, or 'forever'. With 0, the address is not chosen as the source of outgoing connections.
      </longdesc>
      <shortdesc lang="en">IPv6 preferred lifetime</shortdesc>
      <content type="string" default="forever"/>
    </parameter>
    <parameter name="run_arping" reloadable="1">
      <longdesc lang="en">
Sends two ARP probes before the address is added, and fails the start if another host replies. Adds two seconds.
      </longdesc>
      <shortdesc lang="en">Check for an IPv4 address conflict</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="check_link_status" reloadable="1">
      <longdesc lang="en">
Fails a start or monitor while the interface is down or has no carrier.
      </longdesc>
      <shortdesc lang="en">Fail without a carrier</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="arp_count" reloadable="1">
      <longdesc lang="en">
The number of announcements after a start, at least 1. An announcement is a gratuitous ARP request and reply, or an
unsolicited neighbour advertisement.
      </longdesc>
      <shortdesc lang="en">Announcements after a start</shortdesc>
      <content type="integer" default="5"/>
    </parameter>
    <parameter name="arp_count_refresh" reloadable="1">
      <longdesc lang="en">
The number of announcements after each successful monitor.
      </longdesc>
      <shortdesc lang="en">Announcements after a monitor</shortdesc>
      <content type="integer" default="0"/>
    </parameter>
    <parameter name="arp_interval" reloadable="1">
      <longdesc lang="en">
The time between two announcements, in milliseconds.
      </longdesc>
      <shortdesc lang="en">Milliseconds between announcements</shortdesc>
      <content type="integer" default="200"/>
    </parameter>
    <parameter name="arp_bg" reloadable="1">
      <longdesc lang="en">
Returns after the first announcement, and leaves the others to a background process.
      </longdesc>
      <shortdesc lang="en">Announce in the background</shortdesc>
      <content type="boolean" default="true"/>
    </parameter>
    <parameter name="arp_sender" reloadable="1">
      <longdesc lang="en">
Accepted for compatibility with IPaddr2. The agent sends the packets of send_arp itself.
      </longdesc>
      <shortdesc lang="en">ARP sender</shortdesc>
      <content type="select" default="send_arp"><option value="send_arp"/></content>
    </parameter>
    <parameter name="flush_routes" reloadable="1">
      <longdesc lang="en">
Flushes the kernel's IPv4 route cache when the address is stopped.
      </longdesc>
      <shortdesc lang="en">Flush the route cache on stop</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="lvs_support">
      <longdesc lang="en">
For LVS direct routing with IPv4: if lo has the address with prefix length 32, a start removes it there and a stop
puts it back.
      </longdesc>
      <shortdesc lang="en">Move the address from and to lo</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="lvs_ipv6_addrlabel">
      <longdesc lang="en">
For LVS direct routing with IPv6: gives the address a label of its own, so that it is not chosen as the source of
health checks.
      </longdesc>
      <shortdesc lang="en">Add an IPv6 address label</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="lvs_ipv6_addrlabel_value">
      <longdesc lang="en">
The label for lvs_ipv6_addrlabel. Choose one that 'ip addrlabel list' does not show.
      </longdesc>
      <shortdesc lang="en">Value of the IPv6 address label</shortdesc>
      <content type="integer" default="99"/>
    </parameter>
    <parameter name="unique_clone_address">
      <longdesc lang="en">
Adds the clone instance's number to the last octet of an IPv4 address. Requires globally-unique=true.
      </longdesc>
      <shortdesc lang="en">One address per clone instance</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="20s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="20s" interval="10s" depth="0"/>
    <action name="reload-agent" timeout="20s"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
