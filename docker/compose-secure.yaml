# A secured cluster of three brokers: TLS on every listener, SCRAM authentication and ACLs.
#
#   for name in ADMIN_PASSWORD NODE_PASSWORD KAFKA_OTTLA_METRICS_BEARER_TOKEN; do echo $name=$(openssl rand -hex 16); done > docker/.env
#   docker compose -f docker/compose-secure.yaml up
#
# There are no default passwords. Keep docker/.env: the passwords are stored in the volumes at the first start.
#
# From this host only: localhost:29092,localhost:39092,localhost:49092, security.protocol=SASL_SSL, sasl.mechanism=SCRAM-SHA-512, user "admin"
# with ADMIN_PASSWORD. To get the CA certificate:
#
#   docker compose -f docker/compose-secure.yaml cp broker-1:/etc/kafka/secrets/ca.pem .
#
# The certificates expire after a year. To renew them, run "down", then docker volume rm docker_secrets, then "up".
#
# From other containers: broker-1:9092 and so on.
# The schema registry: https://localhost:28081, :38081 and :48081, or https://broker-1:8081 and so on, with the same user and CA.
# The HTTP API: https://localhost:28082, :38082 and :48082, or https://broker-1:8082 and so on, with the same user and CA.
# Metrics: https://localhost:29644/metrics, :39644 and :49644, or https://broker-1:9644/metrics and so on. They name topics and groups
# only to a scraper with the bearer token in docker/.env, or with a user's password.
# The console: https://localhost:29645, :39645 and :49645. Each shows the whole cluster.

x-ottla: &ottla
  image: ${OTTLA_IMAGE:-ottla/ottla:shell}
  pull_policy: never

x-broker: &broker
  <<: *ottla
  restart: unless-stopped
  depends_on: { certificates: { condition: service_completed_successfully } }

x-cluster: &cluster
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:9093,2@broker-2:9093,3@broker-3:9093
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_OTTLA_TABLE_STORAGE: file:///var/lib/kafka/tables
  KAFKA_OTTLA_CONSOLE_ALLOW_REMOTE: "true"
  # The addresses of HOST work only outside the containers.
  KAFKA_OTTLA_CONSOLE_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_OTTLA_REST_SECURITY_LISTENER_NAME: INTERNAL

  # Clients and brokers authenticate with SASL; controllers use mTLS.
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SSL,INTERNAL:SASL_SSL,HOST:SASL_SSL
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/node.pem
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/ca.pem
  KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH: required
  KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:^CN=([^,]*).*$$/$$1/,DEFAULT

  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
  KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: SCRAM-SHA-512
  KAFKA_LISTENER_NAME_INTERNAL_SCRAM___SHA___512_SASL_JAAS_CONFIG: >-
    org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="${NODE_PASSWORD:?set it in docker/.env}";
  OTTLA_ADD_SCRAM: |
    SCRAM-SHA-512=[name=node,password=${NODE_PASSWORD:?set it in docker/.env}]
    SCRAM-SHA-512=[name=admin,password=${ADMIN_PASSWORD:?set it in docker/.env}]

  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_SUPER_USERS: User:node;User:admin

  # The value comes from docker/.env.
  KAFKA_OTTLA_METRICS_BEARER_TOKEN:
  KAFKA_OTTLA_METRICS_ACCESS: principal

services:
  # Creates the certificates once, then exits.
  certificates:
    <<: *ottla
    # Builds the image of all services.
    build: { context: .., dockerfile: docker/Dockerfile, target: shell, args: { PROFILE: release } }
    command: [/usr/local/bin/ottla, tls, dev-certs, /etc/kafka/secrets, broker-1, broker-2, broker-3]
    volumes: ["secrets:/etc/kafka/secrets"]
    healthcheck: { disable: true }

  broker-1:
    <<: *broker
    ports:
      - "127.0.0.1:${OTTLA_PORT_1:-29092}:${OTTLA_PORT_1:-29092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_1:-28081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_1:-28082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_1:-29644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_1:-29645}:9645"
    volumes: ["broker-1:/var/lib/kafka/data", "tables:/var/lib/kafka/tables", "secrets:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:${OTTLA_PORT_1:-29092}
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-1:9092,HOST://localhost:${OTTLA_PORT_1:-29092}

  broker-2:
    <<: *broker
    ports:
      - "127.0.0.1:${OTTLA_PORT_2:-39092}:${OTTLA_PORT_2:-39092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_2:-38081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_2:-38082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_2:-39644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_2:-39645}:9645"
    volumes: ["broker-2:/var/lib/kafka/data", "tables:/var/lib/kafka/tables", "secrets:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:${OTTLA_PORT_2:-39092}
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-2:9092,HOST://localhost:${OTTLA_PORT_2:-39092}

  broker-3:
    <<: *broker
    ports:
      - "127.0.0.1:${OTTLA_PORT_3:-49092}:${OTTLA_PORT_3:-49092}"
      - "127.0.0.1:${OTTLA_REGISTRY_PORT_3:-48081}:8081"
      - "127.0.0.1:${OTTLA_REST_PORT_3:-48082}:8082"
      - "127.0.0.1:${OTTLA_METRICS_PORT_3:-49644}:9644"
      - "127.0.0.1:${OTTLA_CONSOLE_PORT_3:-49645}:9645"
    volumes: ["broker-3:/var/lib/kafka/data", "tables:/var/lib/kafka/tables", "secrets:/etc/kafka/secrets:ro"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:${OTTLA_PORT_3:-49092}
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-3:9092,HOST://localhost:${OTTLA_PORT_3:-49092}

volumes:
  secrets:
  broker-1:
  broker-2:
  broker-3:
  tables:
