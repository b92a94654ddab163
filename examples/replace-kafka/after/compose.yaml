services:
  kafka:
    image: ottla:8.0.0
    ports: ['9092:9092']
