# One node. Address for clients on this machine: localhost:9092. For other services: kafka:9092.
services:
  kafka:
    image: ${OTTLA_IMAGE:-ottla:8.0.0}
    stop_grace_period: 30s
    ports:
      - '127.0.0.1:9092:9092'
    environment:
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    volumes:
      - kafka:/var/lib/kafka/data
volumes:
  kafka:
