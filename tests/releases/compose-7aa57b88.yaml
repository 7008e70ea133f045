# Three members on one machine, without TLS: docker compose -f deploy/compose.yaml up --wait
# Clients connect to 127.0.0.1:23791, 23792 and 23793.
name: quorate

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  stop_grace_period: 15s
  mem_limit: 1g
  healthcheck:
    test: ["CMD", "quoratectl", "endpoint", "health"]
    interval: 10s
    timeout: 10s
    start_period: 30s

x-settings: &settings
  ETCD_DATA_DIR: /var/lib/quorate/data
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  ETCD_AUTO_COMPACTION_RETENTION: 24h
  # A member whose volume was lost replaces itself.
  QUORATE_REJOIN: "true"

services:
  m1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["127.0.0.1:23791:2379"]
    volumes: ["m1:/var/lib/quorate"]
  m2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    ports: ["127.0.0.1:23792:2379"]
    volumes: ["m2:/var/lib/quorate"]
  m3:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    ports: ["127.0.0.1:23793:2379"]
    volumes: ["m3:/var/lib/quorate"]

volumes:
  m1:
  m2:
  m3:
