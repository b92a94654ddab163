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

/** The name of a subscription says whether it is `ordered`, and has exactly-`once` delivery. */
export interface PubsubHistory extends Messages {
  /** `pull` numbers the responses. */
  readonly arrivals: (Arrival & { readonly pull: number; readonly askedMs: number })[]
  /** Each is added when it is sent, at `atMs`. Without an outcome, that is unknown. */
  readonly acks: (Arrival & { outcome?: 'ok' | 'refused'; endedMs?: number })[]
}

export function unacknowledged(history: PubsubHistory): string[] {
  return missing(
    history,
    history.acks.filter(({ outcome }) => outcome !== 'refused'),
  )
}

export const pubsubChecks: readonly Check<PubsubHistory>[] = [
  somethingAchieved,
  onlyWhatWasSent,
  {
    name: 'comes-until-acked',
    promise: 'each published message comes to each subscription until it is acknowledged',
    find: unacknowledged,
  },
  {
    name: 'ordering-keys-hold',
    promise: 'the earlier messages of a key are acknowledged, or come first in the same response',
    find: (history) => {
      const firstAckMs = new Map(history.acks.toReversed().map((ack) => [placeOf(ack), ack.atMs]))
      return overtaking(
        history,
        history.arrivals.filter(({ receiver }) => receiver.includes('ordered')),
        (id, { receiver, pull, atMs }, before) =>
          before.at(-1)?.pull === pull ||
          (firstAckMs.get(placeOf({ receiver, id })) ?? atMs) < atMs,
      )
    },
  },
  {
    name: 'never-after-ack',
    promise:
      'with exactly-once delivery, no pull after a successful acknowledgement has its message',
    find: ({ arrivals, acks }) => {
      const succeeded = acks.filter((ack) => ack.outcome === 'ok' && ack.receiver.includes('once'))
      return succeeded.flatMap(({ receiver, id, endedMs = 0 }) =>
        arrivals
          .filter((each) => each.id === id && each.receiver === receiver && each.askedMs > endedMs)
          .map(
            (each) =>
              `${placeOf(each)} was acknowledged at ${endedMs} ms, and came at ${each.atMs} ms`,
          ),
      )
    },
  },
]
