# The Patroni configuration of every node. Each node gets its name, its addresses and etcd's address from PATRONI_*
# environment variables. compat-tests/operations/patroni runs its faults against this file.

scope: queue

restapi:
  listen: 0.0.0.0:8008

bootstrap:
  initdb:
    - encoding: UTF8
    - data-checksums
  dcs:
    # The minimum values in Patroni's documentation. The failure of a whole node takes up to `ttl` seconds to detect.
    ttl: 20
    loop_wait: 1
    retry_timeout: 3
    # Every commit waits for the synchronous standbys, and only they can be promoted.
    synchronous_mode: true
    # Patroni promotes the standby with the most WAL. With a count of 1, the other standby can be ahead of the promoted
    # one, and commits then wait until it has been rewound. Patroni lowers the count while a standby is down.
    synchronous_node_count: 2
    # Without a standby, commits wait instead of completing on the primary alone.
    synchronous_mode_strict: true
    # Fail over when PostgreSQL crashes. A restart in place would expose commits that no standby has received.
    primary_start_timeout: 0
    postgresql:
      # Lets a former primary rejoin as a standby.
      use_pg_rewind: true
      # Commits on a new primary wait until the remaining standby streams from it. Patroni creates replication slots only
      # after the promotion, so the standby would have to wait for its slot.
      use_slots: false
      parameters:
        # Replaces the slots. A standby that falls further behind needs a WAL archive or `patronictl reinit`.
        wal_keep_size: 1GB
        # How soon a standby retries a failed connection to the primary. The default is 5 seconds.
        wal_retrieve_retry_interval: 200ms
        # An isolated primary cannot finish shutting down until its standbys time out. The default is 60 seconds.
        wal_sender_timeout: 10s
      pg_hba:
        - host all all all scram-sha-256
        - host replication replicator all scram-sha-256

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data
  authentication:
    superuser:
      username: postgres
      password: postgres
    replication:
      username: replicator
      password: replicator
  parameters:
    # Clients connect over TCP only.
    unix_socket_directories: ""
  basebackup:
    checkpoint: fast
