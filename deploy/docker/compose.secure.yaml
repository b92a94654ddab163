# The cluster of docs/operating/secure-cluster.md, for clients in this project: kafka-1:9094,kafka-2:9094,kafka-3:9094.
# Put this file in a folder with the files of that page, but without ca.key. Then run, with your passwords:
#   OWNER=$(id -u) ADMIN_PASSWORD=… NODE_PASSWORD=… docker compose -f compose.secure.yaml up --pull never
x-node: &node
  image: ${OTTLA_IMAGE:-ottla:8.0.0}
  # Only their owner may read the keys.
  user: ${OWNER:-1000}:0
  stop_grace_period: 30s
  working_dir: /etc/ottla
  command:
    - sh
    - -ec
    - |
      { cat server.properties; printf '\nnode.id=%s\nlog.dirs=/var/lib/kafka/data\n' "$$KAFKA_NODE_ID"; } > /dev/shm/node.properties
      ottla kafka-storage format -c /dev/shm/node.properties -t "$$(cat cluster-id)" --ignore-formatted \
        --add-scram "SCRAM-SHA-512=[name=admin,password=$$ADMIN_PASSWORD]" \
        --add-scram "SCRAM-SHA-512=[name=node-a,password=$$NODE_PASSWORD]"
      exec ottla serve -c /dev/shm/node.properties --ready-file /dev/shm/ottla.ready \
        --with registry,console,http --set ottla.metrics.port=9308
x-environment: &environment
  ADMIN_PASSWORD: ${ADMIN_PASSWORD:?set it to the password of admin}
  NODE_PASSWORD: ${NODE_PASSWORD:?set it to the password in server.properties}
services:
  kafka-1:
    <<: *node
    volumes:
      - .:/etc/ottla:ro
      - kafka-1:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: SASL_SSL://kafka-1:9094,CONTROLLER://kafka-1:9095
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/ottla/kafka-1.pem
  kafka-2:
    <<: *node
    volumes:
      - .:/etc/ottla:ro
      - kafka-2:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: SASL_SSL://kafka-2:9094,CONTROLLER://kafka-2:9095
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/ottla/kafka-2.pem
  kafka-3:
    <<: *node
    volumes:
      - .:/etc/ottla:ro
      - kafka-3:/var/lib/kafka/data
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: SASL_SSL://kafka-3:9094,CONTROLLER://kafka-3:9095
      KAFKA_SSL_KEYSTORE_LOCATION: /etc/ottla/kafka-3.pem
volumes:
  kafka-1:
  kafka-2:
  kafka-3:
