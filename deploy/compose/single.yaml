# One node without authentication. Clients on this machine use localhost:9092, and other containers ottla:19092.
name: ottla
services:
  ottla:
    build: { context: ../.., dockerfile: deploy/Dockerfile }
    hostname: ottla
    restart: unless-stopped
    stop_grace_period: 60s
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:19092,HOST://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://ottla:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@ottla:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # To use more cores, raise this. Each further broker adds 10 to the ports: publish "127.0.0.1:9102:9102" too.
      KAFKA_OTTLA_NODE_BROKERS: 1
      OTTLA_BOOTSTRAP: ottla:19092
    healthcheck:
      test: [CMD, wget, -q, -O-, --no-proxy, "http://127.0.0.1:8082/readyz"]
      interval: 5s
      start_period: 5m
volumes:
  data:
