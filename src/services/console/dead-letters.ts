import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Position } from '../../client/topic-partition.ts'
import { NAME_PATTERN } from '../webhooks/settings.ts'
import { GROUP_PREFIX } from '../webhooks/subscription.ts'

type Headers = ReceivedRecord['headers']

/** How one kind of writer says in headers where the record of a dead letter was. */
interface Form {
  /** What precedes `topic`, `partition` and `offset` in the names of the headers. */
  readonly prefix: string
  /** Whether the numbers are big-endian integers. Otherwise they are decimal texts. */
  readonly isBinary: boolean
  /** The beginnings of the names of all headers that this writer adds. */
  readonly added: readonly string[]
}

/** Share groups (KIP-1191), webhooks and continuous queries. */
const QUEUES: Form = { prefix: '__dlq.errors.', isBinary: false, added: ['__dlq.errors.'] }

/**
 * With `retry_topic-attempts` a listener would give the record up at its first failure, and with
 * `springDeserializerException…` it would not get the record at all.
 */
const ADDED_BY_SPRING = [
  ...['kafka_dlt-', 'kafka_original-', 'kafka_exception-', 'kafka_key-exception-'],
  ...['retry_topic-', 'springDeserializerException'],
]

const FORMS: readonly Form[] = [
  QUEUES,
  // Kafka Connect, with errors.deadletterqueue.context.headers.enable (KIP-298).
  { prefix: '__connect.errors.', isBinary: false, added: ['__connect.errors.'] },
  // Spring Kafka's DeadLetterPublishingRecoverer, and then its retry topics.
  { prefix: 'kafka_dlt-original-', isBinary: true, added: ADDED_BY_SPRING },
  { prefix: 'kafka_original-', isBinary: true, added: ADDED_BY_SPRING },
]

const BY_TOPIC_HEADER = new Map(FORMS.map((form) => [`${form.prefix}topic`, form]))

/** Returns where the record of a dead letter was; undefined for other records. */
export function originOf({ headers }: ReceivedRecord): Position | undefined {
  const form = formOf(headers)
  if (form === undefined) return undefined
  const bytesOf = (name: string) => lastValue(headers, form.prefix + name)
  const numberOf = form.isBinary ? binaryNumber : decimalNumber
  const topic = bytesOf('topic')?.toString() ?? ''
  const partition = numberOf(bytesOf('partition'), 4)
  const offset = numberOf(bytesOf('offset'), 8)
  const isValid = /^[\w.-]{1,249}$/.test(topic) && partition >= 0 && offset >= 0
  return isValid ? { topic, partition, offset } : undefined
}

/** Returns the name of the webhook subscription that gave the record up, if one did. */
export function subscriptionOf({ headers }: ReceivedRecord): string | undefined {
  if (formOf(headers) !== QUEUES) return undefined
  const group = lastValue(headers, `${QUEUES.prefix}group`)?.toString() ?? ''
  const name = group.slice(GROUP_PREFIX.length, group.lastIndexOf('-'))
  // The name is validated, since the page shows it in a command and any producer can forge it.
  return group.startsWith(GROUP_PREFIX) && NAME_PATTERN.test(name) ? name : undefined
}

/** Returns the headers of a dead letter without those that its writer has added. */
export function ownHeadersOf({ headers }: ReceivedRecord): Headers {
  const added = formOf(headers)?.added ?? []
  return headers.filter(({ key }) => !added.some((start) => key.startsWith(start)))
}

/**
 * Reports whether a letter contains its record. That of a share group does so only with
 * `errors.deadletterqueue.copy.record.enable`.
 */
export function hasCopy(letter: ReceivedRecord): boolean {
  if (formOf(letter.headers) !== QUEUES) return true
  return letter.key !== null || letter.value !== null || ownHeadersOf(letter).length > 0
}

/** Returns the form of the last writer, since each appends its headers to those of the record. */
function formOf(headers: Headers): Form | undefined {
  return BY_TOPIC_HEADER.get(headers.findLast(({ key }) => BY_TOPIC_HEADER.has(key))?.key ?? '')
}

function lastValue(headers: Headers, name: string): Buffer | undefined {
  return headers.findLast(({ key }) => key === name)?.value ?? undefined
}

/** Returns -1 unless the text is a number that an integer of `size` bytes holds. */
function decimalNumber(bytes: Buffer | undefined, size: 4 | 8): number {
  const text = bytes?.toString() ?? ''
  return (size === 4 ? /^\d{1,9}$/ : /^\d{1,15}$/).test(text) ? Number(text) : -1
}

/** Returns -1 unless the bytes are an integer of this size. */
function binaryNumber(bytes: Buffer | undefined, size: 4 | 8): number {
  if (bytes?.length !== size) return -1
  const number = size === 4 ? bytes.readInt32BE() : Number(bytes.readBigInt64BE())
  return Number.isSafeInteger(number) ? number : -1
}
