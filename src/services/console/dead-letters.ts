import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Position } from '../../client/topic-partition.ts'

/** Begins the headers that a share group adds to a dead letter (KIP-1191). */
const HEADER = '__dlq.errors.'

/** Returns where the record of a dead letter was; undefined for other records. */
export function originOf({ headers }: ReceivedRecord): Position | undefined {
  const [topic, partition = '', offset = ''] = ['topic', 'partition', 'offset'].map((name) =>
    headers.findLast(({ key }) => key === HEADER + name)?.value?.toString(),
  )
  const isValid =
    /^[\w.-]{1,249}$/.test(topic ?? '') && /^\d{1,9}$/.test(partition) && /^\d{1,15}$/.test(offset)
  if (topic === undefined || !isValid) return undefined
  return { topic, partition: Number(partition), offset: Number(offset) }
}

export function ownHeadersOf({ headers }: ReceivedRecord): ReceivedRecord['headers'] {
  return headers.filter(({ key }) => !key.startsWith(HEADER))
}

/** A group copies the record only with `errors.deadletterqueue.copy.record.enable`. */
export function hasCopy(letter: ReceivedRecord): boolean {
  return letter.key !== null || letter.value !== null || ownHeadersOf(letter).length > 0
}
