# Three replicas with TLS, authentication and backups: docs/guides/CONTAINERS.md.
name: quoin

x-container: &container
  image: quoin
  # The image is local: a registry may have an unrelated one of this name.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-replica: &replica
  <<: *container
  restart: unless-stopped
  # A node spends up to ten seconds on its final backup files.
  stop_grace_period: 30s
  depends_on:
    secret:
      condition: service_completed_successfully
  environment:
    # Never change this list, even to add replicas.
    QUOIN_CLUSTER_FOUNDERS: quoin-0,quoin-1,quoin-2
    QUOIN_BACKUP_TO: /var/backups/quoin
  healthcheck:
    test: [CMD, kvctl, status]
    interval: 5s
    timeout: 10s
    start_period: 10m

services:
  # Creates the CA and root's password, unless the volume has them.
  secret:
    <<: *container
    build:
      context: ../..
      dockerfile: scripts/containers/Dockerfile
    command: [kvctl, cluster, secret, /etc/quoin-secret]
    network_mode: none
    volumes: ["secret:/etc/quoin-secret"]

  quoin-0:
    <<: *replica
    hostname: quoin-0
    ports: ["127.0.0.1:7381:7379"]
    volumes:
      - secret:/etc/quoin-secret:ro
      - data-0:/var/lib/quoin
      - backups-0:/var/backups/quoin

  quoin-1:
    <<: *replica
    hostname: quoin-1
    ports: ["127.0.0.1:7382:7379"]
    volumes:
      - secret:/etc/quoin-secret:ro
      - data-1:/var/lib/quoin
      - backups-1:/var/backups/quoin

  quoin-2:
    <<: *replica
    hostname: quoin-2
    ports: ["127.0.0.1:7383:7379"]
    volumes:
      - secret:/etc/quoin-secret:ro
      - data-2:/var/lib/quoin
      - backups-2:/var/backups/quoin

volumes:
  secret:
  data-0:
  data-1:
  data-2:
  backups-0:
  backups-1:
  backups-2:
