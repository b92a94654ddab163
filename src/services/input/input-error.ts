/**
 * A part of a user's input is not a record. The message lacks its subject, such as "line 3", which
 * only the caller knows.
 */
export class InputError extends Error {
  override readonly name = 'InputError'
}

/** An input cannot be read as records. The message explains it completely. */
export class UnreadableInput extends Error {
  /** The exception that Kafka's tools throw for such input. */
  override readonly name = 'org.apache.kafka.common.KafkaException'
}

/** An option of how to read an input is wrong, or would have no effect. */
export class InvalidOption extends Error {
  override readonly name = 'InvalidOption'
}

const MAX_SHOWN = 60

/** Quotes the beginning of a text from the input, for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text)
}
