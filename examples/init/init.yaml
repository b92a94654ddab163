topics:
  - name: orders
    partitions: 3
    configs: { retention.ms: -1 }
  - invoices
schemas:
  - subject: orders-value
    file: order.avsc
records:
  - topic: orders
    file: ../files/orders.csv
    key-field: id
    schema: orders-value
  - topic: cities
    values:
      - { name: Paris, country: FR }
      - { name: Rome, country: IT }
    key-field: name
