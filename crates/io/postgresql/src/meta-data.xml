<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<resource-agent name="postgresql" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">
Runs PostgreSQL 15 or later as a promotable clone of two to seven members. A commit waits until a majority has stored it,
and a standby is promoted only with the votes of a majority, so no acknowledged commit is lost. Of two members, one goes on
alone only when the other no longer can. The agent copies the
database to empty members, and rewinds or copies a failed primary when it returns. It owns the replication settings and slots.
  </longdesc>
  <shortdesc lang="en">PostgreSQL with quorum commit</shortdesc>
  <parameters>
    <parameter name="pgdata" unique-group="data" required="1">
      <longdesc lang="en">
The data folder. The agent keeps its record, and all data that it has replaced, in a folder with the same name and the
suffix .systole.
      </longdesc>
      <shortdesc lang="en">Data folder</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="members" required="1" reloadable="1">
      <longdesc lang="en">
The names of two to seven nodes, separated by spaces. Standbys connect to the primary's node name, or to HOST if its
entry has the form NODE=HOST. After a change, the primary adds and removes one member at a time.
      </longdesc>
      <shortdesc lang="en">Nodes with a copy</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="password" reloadable="1">
      <longdesc lang="en">
The password that the agent gives to the replication user. Without it, the agent leaves the password as it is, and the
standbys use the file .pgpass of the system user, a certificate or no authentication.
      </longdesc>
      <shortdesc lang="en">Password for replication</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="replicas" reloadable="1">
      <longdesc lang="en">
Further nodes that follow the primary, but never confirm a commit, vote or win. Each is NODE or NODE=HOST; with a suffix
such as +1h, it delays its replay by that time.
      </longdesc>
      <shortdesc lang="en">Nodes that only follow</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="settings" reloadable="1">
      <longdesc lang="en">
PostgreSQL's settings for all members, as NAME=VALUE, separated by spaces or semicolons. A value with spaces needs single
quotes. They override postgresql.conf and ALTER SYSTEM.
      </longdesc>
      <shortdesc lang="en">Settings of all members</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="access" reloadable="1">
      <longdesc lang="en">
Lines of pg_hba.conf for all members, separated by semicolons. They come before the file's own.
      </longdesc>
      <shortdesc lang="en">Access rules of all members</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="restore_command" reloadable="1">
      <longdesc lang="en">
A command that copies the file %f from the WAL archive to the path %p. With it, a member whose WAL the primary no longer has
catches up from the archive, and needs no copy.
      </longdesc>
      <shortdesc lang="en">Command that reads the archive</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="copy_command" reloadable="1">
      <longdesc lang="en">
A command that restores the newest base backup into the empty folder %p. With it, an empty member is copied from that backup
and the archive, and from the primary only if that fails. It needs restore_command.
      </longdesc>
      <shortdesc lang="en">Command that restores a backup</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="tls_authority" reloadable="1">
      <longdesc lang="en">
A file with the certificates of trusted authorities. With it, members connect to each other only by TLS, and check that the
server's certificate is for the name or address in members.
      </longdesc>
      <shortdesc lang="en">Certificate authority for replication</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="role_checks" reloadable="1">
      <longdesc lang="en">
PORT or ADDRESS:PORT, at which each member tells load balancers its role, on the paths of Patroni's REST API.
      </longdesc>
      <shortdesc lang="en">Address for role checks by HTTP</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="kept_limit" reloadable="1">
      <longdesc lang="en">
A size such as 20GB. Beyond it, the agent deletes the oldest data that it has set aside, unless that may have the only copy
of an acknowledged commit. The newest always stays, and does not count. The default is the size of the database.
      </longdesc>
      <shortdesc lang="en">Limit of the replaced data</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="require_second_copy" reloadable="1">
      <longdesc lang="en">
Whether commits wait for a second member even while the primary is the only one: after the loss of one of two members, a
forced promotion or a restore, and in a new database. The database then takes no writes until another member streams.
      </longdesc>
      <shortdesc lang="en">Forbid commits with a single copy</shortdesc>
      <content type="boolean" default="false"/>
    </parameter>
    <parameter name="replication_user">
      <longdesc lang="en">
The role as which standbys stream, copy and rewind. The agent creates it, and grants it the functions that pg_rewind needs.
pg_hba.conf must admit it from all members, for replication and to the database postgres.
      </longdesc>
      <shortdesc lang="en">Role for replication</shortdesc>
      <content type="string" default="replicator"/>
    </parameter>
    <parameter name="system_user">
      <longdesc lang="en">
The user as which the server and the agent run. pg_hba.conf must admit it on the local socket without a password, as the
superuser of the same name.
      </longdesc>
      <shortdesc lang="en">Owner of the data</shortdesc>
      <content type="string" default="postgres"/>
    </parameter>
    <parameter name="bindir">
      <longdesc lang="en">
The folder with PostgreSQL's programs. By default it is the first of /usr/lib/postgresql/VERSION/bin, /usr/pgsql-VERSION/bin
and /usr/bin that has them. The version is that of the data, or the number in its path, or the newest that is installed.
      </longdesc>
      <shortdesc lang="en">Folder of the programs</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="config">
      <longdesc lang="en">
The file postgresql.conf, if it is outside the data folder. For /var/lib/postgresql/VERSION/NAME, the default is the one in
/etc/postgresql/VERSION/NAME, if that exists.
      </longdesc>
      <shortdesc lang="en">Configuration file</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="120s"/>
    <action name="promote" timeout="300s"/>
    <action name="demote" timeout="120s"/>
    <action name="monitor" timeout="30s" interval="5s" depth="0" role="Promoted"/>
    <action name="monitor" timeout="30s" interval="6s" depth="0" role="Unpromoted"/>
    <action name="notify" timeout="20s"/>
    <action name="reload-agent" timeout="20s"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
