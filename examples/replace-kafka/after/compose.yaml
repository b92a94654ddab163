services:
  kafka:
    image: ottla:8.0.0
    ports: ['127.0.0.1:9092:9092']
