import { type controlWire, toNumber } from '#protocol'
import type { JoinRequest } from './add-partitions.ts'
import type { MarkedPartition, MarkersToWrite } from './markers.ts'

// Converts between the transaction messages of control.proto and the types of this module. Absent
// fields have proto3's defaults.

type TransactionEnd = controlWire.control.TransactionEnd.$Properties
type Joining = controlWire.control.JoiningPartitions.$Properties
type Topic = controlWire.control.TopicPartitions.$Properties

export function endToWire({ partitions, ...markers }: MarkersToWrite): TransactionEnd {
  return { ...markers, topics: topicsToWire(partitions) }
}

export function endFromWire(wire: TransactionEnd): MarkersToWrite {
  return {
    producerId: toNumber(wire.producerId ?? 0),
    producerEpoch: wire.producerEpoch ?? 0,
    committed: wire.committed ?? false,
    coordinatorEpoch: wire.coordinatorEpoch ?? 0,
    transactionVersion: wire.transactionVersion ?? 0,
    partitions: topicsFromWire(wire.topics ?? []),
  }
}

export function joinToWire({ partitions, ...request }: JoinRequest): Joining {
  return { ...request, topics: topicsToWire(partitions) }
}

export function joinFromWire(wire: Joining): JoinRequest {
  return {
    transactionalId: wire.transactionalId ?? '',
    producerId: toNumber(wire.producerId ?? 0),
    producerEpoch: wire.producerEpoch ?? 0,
    verifyOnly: wire.verifyOnly ?? false,
    partitions: topicsFromWire(wire.topics ?? []),
  }
}

/** Combines consecutive partitions of the same topic, and keeps their order. */
function topicsToWire(partitions: readonly MarkedPartition[]): Topic[] {
  const topics: { topic: string; partitions: number[] }[] = []
  for (const { topic, partition } of partitions) {
    const last = topics.at(-1)
    if (last?.topic === topic) last.partitions.push(partition)
    else topics.push({ topic, partitions: [partition] })
  }
  return topics
}

function topicsFromWire(topics: readonly Topic[]): MarkedPartition[] {
  return topics.flatMap(({ topic, partitions }) =>
    (partitions ?? []).map((partition) => ({ topic: topic ?? '', partition })),
  )
}
