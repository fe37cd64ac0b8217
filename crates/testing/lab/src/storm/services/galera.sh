# shellcheck shell=sh disable=SC2154,SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# MariaDB with Galera.

processes=mariadbd
settings=/etc/mysql/mariadb.conf.d/50-server.cnf
ports='4444, 4567, 4568'
unit=mariadb

# Takes a time limit and a statement.
sql() { timeout "$1" mariadb --host "$address" --user writer --batch --skip-column-names lab --execute "$2"; }
request() { sql 3 "INSERT INTO written VALUES ($1)"; }
stored() { sql 20 'SELECT id FROM written'; }

admit_client() {
    mariadb --execute 'CREATE DATABASE IF NOT EXISTS lab; CREATE TABLE IF NOT EXISTS lab.written (id bigint PRIMARY KEY);
        CREATE USER IF NOT EXISTS writer; GRANT ALL ON lab.* TO writer'
}
