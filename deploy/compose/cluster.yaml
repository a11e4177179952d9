# Three nodes without authentication. Clients on this machine use localhost:29092, localhost:39092 and localhost:49092.
# Other containers use ottla-1:19092, ottla-2:19092 and ottla-3:19092.
name: ottla-cluster

x-node: &node
  build: { context: ../.., dockerfile: deploy/Dockerfile }
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, wget, -q, -O-, --no-proxy, "http://127.0.0.1:8082/readyz"]
    interval: 5s
    start_period: 5m

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENERS: PLAINTEXT://:19092,HOST://:9092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@ottla-1:9093,2@ottla-2:9093,3@ottla-3:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  # To use more cores, raise this. Each further broker adds 10 to the ports: ottla-1 needs "127.0.0.1:29102:9102" too.
  KAFKA_OTTLA_NODE_BROKERS: 1
  OTTLA_BOOTSTRAP: ottla-1:19092,ottla-2:19092,ottla-3:19092

services:
  ottla-1:
    <<: *node
    hostname: ottla-1
    ports: ["127.0.0.1:29092:9092"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://ottla-1:19092,HOST://localhost:29092
  ottla-2:
    <<: *node
    hostname: ottla-2
    ports: ["127.0.0.1:39092:9092"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://ottla-2:19092,HOST://localhost:39092
  ottla-3:
    <<: *node
    hostname: ottla-3
    ports: ["127.0.0.1:49092:9092"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://ottla-3:19092,HOST://localhost:49092

volumes:
  data-1:
  data-2:
  data-3:
