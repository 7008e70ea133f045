# Three members on one machine, without TLS. Clients connect to 127.0.0.1:23791, 23792 and 23793.
#   docker compose -f deploy/compose.yaml run --rm init    starts the members, and bootstraps their cluster once
#   docker compose -f deploy/compose.yaml up --wait        starts them later
name: quorate

x-quorate: &quorate
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  read_only: true
  tmpfs: [/tmp]
  environment:
    QUORATE_PEERS: m1,m2,m3
    QUORATE_INSECURE: "true"

x-member: &member
  <<: *quorate
  command: [start, --data-dir=/var/lib/quorate/data, --auto-compaction-retention=24h]
  restart: unless-stopped
  stop_grace_period: 45s
  mem_limit: 1g
  healthcheck:
    test: ["CMD", "quoratectl", "endpoint", "health"]
    interval: 10s
    timeout: 10s
    start_period: 30s

services:
  m1:
    <<: *member
    hostname: m1
    ports: ["127.0.0.1:23791:2379"]
    volumes: ["m1:/var/lib/quorate"]
  m2:
    <<: *member
    hostname: m2
    ports: ["127.0.0.1:23792:2379"]
    volumes: ["m2:/var/lib/quorate"]
  m3:
    <<: *member
    hostname: m3
    ports: ["127.0.0.1:23793:2379"]
    volumes: ["m3:/var/lib/quorate"]
  init:
    <<: *quorate
    command: [init, --timeout=1m]
    depends_on: [m1, m2, m3]
    # `up` leaves it out, and so never bootstraps an empty cluster in place of a lost one.
    profiles: [init]

volumes:
  m1:
  m2:
  m3:
