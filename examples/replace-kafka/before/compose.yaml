services:
  kafka:
    image: apache/kafka:4.4.0
    ports: ['9092:9092']
