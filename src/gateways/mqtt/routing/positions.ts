import type { RecordMessage } from './records.ts'

/** Names a partition by its topic's id, which differs for a new topic of the same name. */
export interface PartitionId {
  readonly topicId: string
  readonly partition: number
}

/** The position of one record in the log. */
export type LogPosition = readonly [topicId: string, partition: number, offset: number]

/** An offset for each partition of the routed topics. A missing topic has no offsets. */
export type Positions = readonly {
  readonly topic: string
  readonly id: string
  readonly offsets: readonly number[]
}[]

/** Returns the offset of a partition. One that was created later is read from offset 0. */
export function offsetIn(positions: Positions, { topicId, partition }: PartitionId): number {
  for (const { id, offsets } of positions) if (id === topicId) return offsets[partition] ?? 0
  return 0
}

/** Whether the record of a message is at or after the positions. */
export function isFrom({ record }: RecordMessage, positions: Positions): boolean {
  const offsets = positions.find(({ topic }) => topic === record.kafkaTopic)?.offsets
  return offsets !== undefined && record.offset >= (offsets[record.partition] ?? 0)
}

/** Adds the topics that have got a route since `stored`. They are read from their ends. */
export function withNewRoutes(stored: Positions, ends: Positions): Positions {
  return [...stored, ...ends.filter(({ topic }) => !stored.some((each) => each.topic === topic))]
}

/** Returns the later of the two offsets for each partition. */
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

/** True if `positions` are at or after `others` in every partition. */
export function hasReached(positions: Positions, others: Positions): boolean {
  return others.every(({ id: topicId, offsets }) =>
    offsets.every((offset, partition) => offsetIn(positions, { topicId, partition }) >= offset),
  )
}
