import type { Place, Positions } from '../routing/positions.ts'

/**
 * A record belongs to the lane of its offset's remainder. A prime, since the offsets of a topic may
 * go in steps, as with transactions.
 */
export const LANES = 13

export interface Lane {
  /** The gateway that hands out its messages. */
  readonly run?: string | undefined
  readonly from: Positions
}

/** A message before the position of its lane that no member has settled. */
export interface Pending {
  readonly place: Place
  readonly run?: string | undefined
  /** With QoS 2: the name and the id of the session that it was promised to. */
  readonly to?: readonly [name: string, id: string] | undefined
}

/** A shared subscription, as docs/formats/mqtt-format.md describes it. */
export interface GroupRecord {
  /** How many members are connected to each gateway. */
  readonly members: Readonly<Record<string, number>>
  readonly lanes: readonly Lane[]
  readonly pending: readonly Pending[]
}

export function placeKey(place: Place): string {
  return place.join('/')
}

/** Which gateway should have each lane: in turn, by their members, and each at least one. */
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
