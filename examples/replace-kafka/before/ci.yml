on: push
jobs:
  test:
    runs-on: ubuntu-latest
    services:
      kafka:
        image: apache/kafka:4.4.0
        ports: ['9092:9092']
        options: >-
          --health-cmd "/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list"
          --health-interval 5s --health-retries 12
    env:
      KAFKA_BROKERS: localhost:9092
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-python@v7
        with: { python-version: '3.15' }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - run: npm install && pip install -r requirements.txt
      - run: npm test
      - run: pytest
      - run: mvn -B test
