# Three nodes; the cluster works while any two of them run. Addresses for clients on this machine:
# localhost:9092,localhost:9093,localhost:9094. For other services: kafka-1:19092,kafka-2:19092,kafka-3:19092.
# No port asks for a login; compose.secure.yaml has TLS, SCRAM and ACLs.
x-node: &node
  image: ${OTTLA_IMAGE:-ottla:8.0.0}
  stop_grace_period: 30s
x-environment: &environment
  CLUSTER_ID: 4L6g3nShT-eMCtK--X86sw
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:29092,2@kafka-2:29092,3@kafka-3:29092
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
services:
  kafka-1:
    <<: *node
    ports:
      - '127.0.0.1:9092:9092'
    volumes:
      - kafka-1:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://kafka-1:19092
  kafka-2:
    <<: *node
    ports:
      - '127.0.0.1:9093:9093'
    volumes:
      - kafka-2:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: HOST://:9093,INTERNAL://:19092,CONTROLLER://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,INTERNAL://kafka-2:19092
  kafka-3:
    <<: *node
    ports:
      - '127.0.0.1:9094:9094'
    volumes:
      - kafka-3:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: HOST://:9094,INTERNAL://:19092,CONTROLLER://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://kafka-3:19092
volumes:
  kafka-1:
  kafka-2:
  kafka-3:
