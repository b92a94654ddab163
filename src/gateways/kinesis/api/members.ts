import { parseArn } from './arns.ts'
import { invalidArgument } from './errors.ts'
import { integer, oneOf, text, textMap } from './shapes.ts'

// These request members are shared by several operations.

/** The name of a stream, a shard or a consumer. */
export const NAME = text({
  pattern: /^[\w.-]+$/,
  shownPattern: '[a-zA-Z0-9_.-]+',
  min: 1,
  max: 128,
})
export const STREAM_ARN = text({
  // The pattern in AWS's model takes cubic time to refuse a text.
  pattern: /^arn:aws[^:]*:kinesis:[^:]*:\d{12}:stream\/\S+$/,
  shownPattern: 'arn:aws.*:kinesis:.*:\\d{12}:stream/\\S+',
  min: 1,
  max: 2_048,
})
export const SEQUENCE_NUMBER = text({
  pattern: /^(0|[1-9]\d{0,128})$/,
  shownPattern: '0|([1-9]\\d{0,128})',
})
export const HASH_KEY = text({ pattern: /^(0|[1-9]\d{0,38})$/, shownPattern: '0|([1-9]\\d{0,38})' })
export const NEXT_TOKEN = text({ min: 1, max: 1_048_576 })
export const LIMIT = integer({ min: 1, max: 10_000 })
export const POSITION_TYPE = oneOf(
  'AFTER_SEQUENCE_NUMBER',
  'LATEST',
  'AT_TIMESTAMP',
  'AT_SEQUENCE_NUMBER',
  'TRIM_HORIZON',
)
export const TAG_KEY_LENGTH = { min: 1, max: 128 }
export const TAGS = textMap(
  { keys: TAG_KEY_LENGTH, values: { min: 0, max: 256 } },
  { min: 1, max: 200 },
)

/** The two ways to name a stream. */
export const STREAM = { StreamName: NAME, StreamARN: STREAM_ARN }

export interface NamesStream {
  readonly StreamName?: string | undefined
  readonly StreamARN?: string | undefined
}

/** Throws `KinesisError`. */
export function streamNameOf({ StreamName, StreamARN }: NamesStream): string {
  if (StreamARN === undefined) {
    if (StreamName !== undefined) return StreamName
    throw invalidArgument('Either StreamName or StreamARN should be provided.')
  }
  const parts = parseArn(StreamARN)
  if (parts === undefined || parts.consumer !== undefined) {
    throw invalidArgument(`StreamARN ${StreamARN} is not the ARN of a stream.`)
  }
  if (StreamName !== undefined && StreamName !== parts.stream) {
    throw invalidArgument(`StreamName ${StreamName} does not match StreamARN ${StreamARN}.`)
  }
  return parts.stream
}
