/** A command has failed. The message explains it completely. */
export class ToolFailure extends Error {
  /** The exception that Java's tool would have thrown. */
  override readonly name: string

  constructor(message: string, javaName = 'org.apache.kafka.common.KafkaException') {
    super(message)
    this.name = javaName
  }
}

/** A failure for which Kafka's tool prints just the message to standard error, and exits with 1. */
export class PlainFailure extends ToolFailure {}
