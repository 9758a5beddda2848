# A cluster of three brokers and three dedicated controllers, the usual layout for large clusters. Restarting a controller does
# not affect the brokers.
#
#   docker compose -f docker/compose-apart.yaml up
#
# From this host only: localhost:29092,localhost:39092,localhost:49092. From other containers: broker-1:9092 and so on.
# The schema registry: http://localhost:28081, :38081 and :48081, or http://broker-1:8081 and so on.
# The HTTP API: http://localhost:28082, :38082 and :48082, or http://broker-1:8082 and so on.
# Metrics: http://localhost:29644/metrics, :39644 and :49644.
# The console: http://localhost:29645, :39645 and :49645. Each shows the whole cluster.

x-node: &node
  image: ${OTTLA_IMAGE:-ottla/ottla:shell}
  pull_policy: never
  restart: unless-stopped

x-cluster: &cluster
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller-1:9093,2@controller-2:9093,3@controller-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_OTTLA_TABLE_STORAGE: file:///var/lib/kafka/tables
  # The console has no login, like the Kafka listeners. Publish its port on loopback only.
  KAFKA_OTTLA_CONSOLE_ALLOW_REMOTE: "true"
  # The addresses of HOST work only outside the containers.
  KAFKA_OTTLA_REST_SECURITY_LISTENER_NAME: PLAINTEXT

x-controller: &controller
  <<: *cluster
  KAFKA_PROCESS_ROLES: controller
  KAFKA_LISTENERS: CONTROLLER://:9093

services:
  controller-1:
    <<: *node
    # Builds the image of all services.
    build: { context: .., dockerfile: docker/Dockerfile, target: shell, args: { PROFILE: release } }
    volumes: ["controller-1:/var/lib/kafka/data"]
    environment:
      <<: *controller
      KAFKA_NODE_ID: 1

  controller-2:
    <<: *node
    volumes: ["controller-2:/var/lib/kafka/data"]
    environment:
      <<: *controller
      KAFKA_NODE_ID: 2

  controller-3:
    <<: *node
    volumes: ["controller-3:/var/lib/kafka/data"]
    environment:
      <<: *controller
      KAFKA_NODE_ID: 3

  broker-1:
    <<: *node
    ports:
      - "127.0.0.1:${OTTLA_PORT_1:-29092}:${OTTLA_PORT_1:-29092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_1:-28081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_1:-28082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_1:-29644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_1:-29645}:9645"
    volumes: ["broker-1:/var/lib/kafka/data", "tables:/var/lib/kafka/tables"]
    environment:
      <<: *cluster
      KAFKA_PROCESS_ROLES: broker
      KAFKA_NODE_ID: 4
      KAFKA_LISTENERS: PLAINTEXT://:9092,HOST://:${OTTLA_PORT_1:-29092}
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker-1:9092,HOST://localhost:${OTTLA_PORT_1:-29092}

  broker-2:
    <<: *node
    ports:
      - "127.0.0.1:${OTTLA_PORT_2:-39092}:${OTTLA_PORT_2:-39092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_2:-38081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_2:-38082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_2:-39644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_2:-39645}:9645"
    volumes: ["broker-2:/var/lib/kafka/data", "tables:/var/lib/kafka/tables"]
    environment:
      <<: *cluster
      KAFKA_PROCESS_ROLES: broker
      KAFKA_NODE_ID: 5
      KAFKA_LISTENERS: PLAINTEXT://:9092,HOST://:${OTTLA_PORT_2:-39092}
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker-2:9092,HOST://localhost:${OTTLA_PORT_2:-39092}

  broker-3:
    <<: *node
    ports:
      - "127.0.0.1:${OTTLA_PORT_3:-49092}:${OTTLA_PORT_3:-49092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_3:-48081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_3:-48082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_3:-49644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_3:-49645}:9645"
    volumes: ["broker-3:/var/lib/kafka/data", "tables:/var/lib/kafka/tables"]
    environment:
      <<: *cluster
      KAFKA_PROCESS_ROLES: broker
      KAFKA_NODE_ID: 6
      KAFKA_LISTENERS: PLAINTEXT://:9092,HOST://:${OTTLA_PORT_3:-49092}
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker-3:9092,HOST://localhost:${OTTLA_PORT_3:-49092}

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker-1:
  broker-2:
  broker-3:
  tables:
