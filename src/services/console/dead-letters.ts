import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Position } from '../../client/topic-partition.ts'
import { NAME_PATTERN } from '../webhooks/settings.ts'
import { GROUP_PREFIX } from '../webhooks/subscription.ts'

/** Begins the headers that a share group adds to a dead letter (KIP-1191). */
const HEADER = '__dlq.errors.'

/** Returns where the record of a dead letter was; undefined for other records. */
export function originOf(letter: ReceivedRecord): Position | undefined {
  const [topic, partition = '', offset = ''] = ['topic', 'partition', 'offset'].map((name) =>
    headerOf(letter, name),
  )
  const isValid =
    /^[\w.-]{1,249}$/.test(topic ?? '') && /^\d{1,9}$/.test(partition) && /^\d{1,15}$/.test(offset)
  if (topic === undefined || !isValid) return undefined
  return { topic, partition: Number(partition), offset: Number(offset) }
}

/** Returns the name of the webhook subscription that gave the record up, if one did. */
export function subscriptionOf(letter: ReceivedRecord): string | undefined {
  const group = headerOf(letter, 'group') ?? ''
  const name = group.slice(GROUP_PREFIX.length, group.lastIndexOf('-'))
  // The name is validated, since the page shows it in a command and any producer can forge it.
  return group.startsWith(GROUP_PREFIX) && NAME_PATTERN.test(name) ? name : undefined
}

export function ownHeadersOf({ headers }: ReceivedRecord): ReceivedRecord['headers'] {
  return headers.filter(({ key }) => !key.startsWith(HEADER))
}

/** Reports whether a letter contains its record (`errors.deadletterqueue.copy.record.enable`). */
export function hasCopy(letter: ReceivedRecord): boolean {
  return letter.key !== null || letter.value !== null || ownHeadersOf(letter).length > 0
}

function headerOf({ headers }: ReceivedRecord, name: string): string | undefined {
  return headers.findLast(({ key }) => key === HEADER + name)?.value?.toString()
}
