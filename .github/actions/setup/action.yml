name: Set up Ottla
description: A Kafka-compatible broker for the following steps, without Docker
inputs:
  port:
    description: Port on 127.0.0.1; 0 for any free port. A Compose file has its own.
    default: '9092'
  options:
    description: Additional options for "ottla run", such as --nodes 3 --topic orders:3 --set num.partitions=2
    default: ''
outputs:
  brokers:
    description: Address for clients; the following steps also have all variables of "ottla run", such as KAFKA_BROKERS
    value: ${{ steps.start.outputs.brokers }}
runs:
  using: composite
  steps:
    - id: start
      shell: bash
      env:
        PORT: ${{ inputs.port }}
        OPTIONS: ${{ inputs.options }}
      run: bash "$GITHUB_ACTION_PATH/start.sh"
