import type { LogPosition, Positions } from '../routing/positions.ts'

/**
 * A shared subscription is split into lanes: a record's lane is its offset modulo this number. It
 * is a prime, because the offsets of a topic may go in steps, as with transactions.
 */
export const LANES = 13

export interface Lane {
  /** The gateway that hands out the messages of this lane. */
  readonly run?: string | undefined
  readonly from: Positions
}

/** A message that was handed out for a shared subscription, and is not acknowledged yet. */
export interface Pending {
  readonly place: LogPosition
  readonly run?: string | undefined
  /** With QoS 2, the name and the id of the session to which the message is promised. */
  readonly to?: readonly [name: string, id: string] | undefined
}

/** A shared subscription, as docs/formats/mqtt-format.md describes it. */
export interface GroupRecord {
  /** How many members are connected to each gateway. */
  readonly members: Readonly<Record<string, number>>
  readonly lanes: readonly Lane[]
  readonly pending: readonly Pending[]
}

export function placeKey(place: LogPosition): string {
  return place.join('/')
}

/** Assigns each lane to a gateway, in proportion to their members. Each gets at least one. */
export function spread(members: GroupRecord['members']): (string | undefined)[] {
  const runs = Object.entries(members)
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([run, weight]) => ({ run, weight, count: 0 }))
  return Array.from({ length: LANES }, () => {
    const loadOf = ({ count, weight }: (typeof runs)[number]) =>
      count === 0 ? 0 : (count + 0.5) / weight
    const next = runs.reduce(
      (best, each) => (best && loadOf(best) <= loadOf(each) ? best : each),
      runs[0],
    )
    if (next !== undefined) next.count++
    return next?.run
  })
}
