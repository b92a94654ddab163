import type { Check } from '../../checks/check.ts'
import {
  type Arrival,
  type Messages,
  missing,
  onlyWhatWasSent,
  overtaking,
  placeOf,
  somethingAchieved,
} from './messages.ts'

/** Subscriptions whose names begin with `ordered` are ordered by key. */
export interface WebhooksHistory extends Messages {
  readonly arrivals: (Arrival & { readonly status: number })[]
  readonly deadLetters: Omit<Arrival, 'atMs'>[]
  /** The subscriptions of each node, at the end. */
  readonly listings: { readonly node: number; readonly names: readonly string[] }[]
}

export function undelivered(history: WebhooksHistory): string[] {
  const delivered = history.arrivals.filter(({ status }) => status === 200)
  return missing(history, [...delivered, ...history.deadLetters])
}

export const webhooksChecks: readonly Check<WebhooksHistory>[] = [
  somethingAchieved,
  onlyWhatWasSent,
  {
    name: 'delivered-or-dead',
    promise: 'a receiver answers each acknowledged record with 2xx, or it becomes a dead letter',
    find: undelivered,
  },
  {
    name: 'webhook-key-order',
    promise: 'an ordered record waits until the earlier ones of its key are delivered or dead',
    find: (history) => {
      const dead = new Set(history.deadLetters.map(placeOf))
      return overtaking(
        history,
        history.arrivals.filter(({ receiver }) => receiver.startsWith('ordered')),
        (id, { receiver }, before) =>
          before.some(({ status }) => status === 200) || dead.has(placeOf({ receiver, id })),
      )
    },
  },
  {
    name: 'subscriptions-stay',
    promise: 'every node lists each acknowledged subscription',
    find: ({ receivers, listings }) =>
      listings.flatMap(({ node, names }) =>
        receivers
          .filter(({ name }) => !names.includes(name))
          .map(({ name }) => `node ${node} lacks ${name}`),
      ),
  },
]
