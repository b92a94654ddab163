import type { RecordMessage } from './records.ts'

/** A partition of one topic: another of the same name has another id. */
export interface PartitionId {
  readonly topicId: string
  readonly partition: number
}

/** A record in the log. */
export type Place = readonly [topicId: string, partition: number, offset: number]

/** An offset for each partition of the routed topics. One that does not exist has none. */
export type Positions = readonly {
  readonly topic: string
  readonly id: string
  readonly offsets: readonly number[]
}[]

/** A partition that was made later is read from its beginning. */
export function offsetIn(positions: Positions, { topicId, partition }: PartitionId): number {
  for (const { id, offsets } of positions) if (id === topicId) return offsets[partition] ?? 0
  return 0
}

/** Whether the record of a message is at or after the positions. */
export function isFrom({ record }: RecordMessage, positions: Positions): boolean {
  const offsets = positions.find(({ topic }) => topic === record.kafkaTopic)?.offsets
  return offsets !== undefined && record.offset >= (offsets[record.partition] ?? 0)
}

/** A topic that has got its route since is read from its end. */
export function withNewRoutes(stored: Positions, ends: Positions): Positions {
  return [...stored, ...ends.filter(({ topic }) => !stored.some((each) => each.topic === topic))]
}

/** The later offset for each partition. */
export function laterOf(left: Positions, right: Positions): Positions {
  const isIn = (id: string, topic: string) =>
    left.some((each) => each.id === id && each.topic === topic)
  const both = left.map(({ topic, id, offsets }) => {
    const others = right.find((each) => each.id === id)?.offsets ?? []
    const length = Math.max(offsets.length, others.length)
    const later = (_: unknown, at: number) => Math.max(offsets[at] ?? 0, others[at] ?? 0)
    return { topic, id, offsets: Array.from({ length }, later) }
  })
  return [...both, ...right.filter(({ id, topic }) => !isIn(id, topic))]
}

/** Whether `positions` are nowhere before `others`. */
export function hasReached(positions: Positions, others: Positions): boolean {
  return others.every(({ id: topicId, offsets }) =>
    offsets.every((offset, partition) => offsetIn(positions, { topicId, partition }) >= offset),
  )
}
