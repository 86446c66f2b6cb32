# MariaDB with Galera replicates each transaction to all servers, and any of them accepts writes.
#   apt-get install mariadb-server galera-4 rsync iproute2 procps lsof
#
# This file is for NoFaults, Partitions and PowerLosses. Other scenarios may shut down all servers, after which Galera
# needs an operator to bootstrap it again.
name: MariaDB Galera
joins: true
sizes: [3]
dynamic-quorum: true
election: 10s
restart-on-exit: true
init: |
  mkdir data
  echo "datadir = $PWD/data" >>my.cnf
  {{if not .Number}} mariadb-install-db --defaults-file=$PWD/my.cnf {{end}}
# As with Debian's systemd unit, a restart first recovers the position of the last committed transaction.
command: |
  PATH={{quote .Dir}}:$PATH
  {{if .Restarted}}
  if ! start=$(galera_recovery --defaults-file=$PWD/my.cnf 2>/tmp/recovery.log); then
    grep -v Aborting /tmp/recovery.log >&2 # The last error names the failure, and this one says nothing.
    exit 1
  fi
  {{else if not .Number}}
  start=--wsrep-new-cluster
  {{end}}
  exec /usr/sbin/mariadbd --defaults-file=$PWD/my.cnf $start
files:
  my.cnf: |
    [mysqld]
    socket = /tmp/mysql.sock
    bind_address = {{.Host}}
    skip_grant_tables
    skip_name_resolve
    innodb_buffer_pool_size = 16M
    innodb_log_file_size = 8M
    innodb_flush_log_at_trx_commit = 1
    binlog_format = ROW
    wsrep_on = ON
    wsrep_provider = /usr/lib/galera/libgalera_smm.so
    wsrep_provider_options = "gcache.size=4M; gcache.page_size=4M"
    wsrep_cluster_address = gcomm://{{.List "%s"}}
    wsrep_node_address = {{.Host}}
    wsrep_sst_method = synced
    wsrep_sync_wait = 7
client:
  cli:
    set-up:
      command: &mariadb >
        exec mariadb --no-defaults --skip-ssl --skip-reconnect --skip-print-query-on-error -BN -h {{.Host}} test
      stdin: CREATE TABLE IF NOT EXISTS kv (k VARCHAR(64) PRIMARY KEY, v LONGTEXT)
    get:
      command: *mariadb
      stdin: SELECT v FROM kv WHERE k = '{{.Key}}'
    put:
      command: *mariadb
      stdin: REPLACE INTO kv VALUES ('{{.Key}}', '{{.Value}}')
      refused: Can't connect to server
known:
  - property: Recovery
    pattern: Can't init tc log
    reason: a crash while a server creates tc.log leaves it without a header, and the server then refuses to start
