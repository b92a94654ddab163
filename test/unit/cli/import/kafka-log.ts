import {
  type Writer as ProtocolWriter,
  Writer,
  writeKafkaClearElrRecord,
  writeKafkaConfigRecord,
  writeKafkaPartitionChangeRecord,
  writeKafkaPartitionRecord,
  writeKafkaRemoveTopicRecord,
  writeKafkaTopicRecord,
} from '#protocol'
import { KafkaRecordType } from '../../../../src/cli/import/kafka-records.ts'
import type { Disk } from '../../../../src/env/env.ts'
import { stampOffset } from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'

/** Encodes a record as Kafka does: frame version, type, version, message. */
function framed(type: number, version: number, write?: (writer: ProtocolWriter) => void): Buffer {
  const writer = new Writer()
  write?.(writer)
  // A message without fields still has its number of tagged ones.
  const message = write === undefined ? [Buffer.of(0)] : writer.finish()
  return Buffer.concat([Buffer.of(1, type, version), ...message])
}

export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAABQ'

export const beginTransaction = framed(KafkaRecordType.BeginTransaction, 0)
export const endTransaction = framed(KafkaRecordType.EndTransaction, 0)
export const abortTransaction = framed(KafkaRecordType.AbortTransaction, 0)
export const ofTheFuture = framed(99, 0)

export const topic = (name: string, topicId = TOPIC_ID) =>
  framed(KafkaRecordType.Topic, 0, (w) => writeKafkaTopicRecord(w, { name, topicId }, 0))

export const removeTopic = framed(KafkaRecordType.RemoveTopic, 0, (w) =>
  writeKafkaRemoveTopicRecord(w, { topicId: TOPIC_ID }, 0),
)

export const topicConfig = (resourceName: string, name: string, value: string | null) =>
  framed(KafkaRecordType.Config, 0, (w) =>
    writeKafkaConfigRecord(w, { resourceType: 2, resourceName, name, value }, 0),
  )

export const brokerConfig = (resourceName: string, name: string) =>
  framed(KafkaRecordType.Config, 0, (w) =>
    writeKafkaConfigRecord(w, { resourceType: 4, resourceName, name, value: '1' }, 0),
  )

export const clearElr = (topicName: string) =>
  framed(KafkaRecordType.ClearElr, 0, (w) => writeKafkaClearElrRecord(w, { topicName }, 0))

/** A partition on the brokers 1, 2 and 3. */
export const partition = (leader: number, isr: number[], elr: number[] = []) =>
  framed(KafkaRecordType.Partition, 2, (w) => {
    const replicas = [1, 2, 3]
    const unused = { removingReplicas: [], addingReplicas: [], directories: [] }
    const epochs = { leaderEpoch: 4, partitionEpoch: 6 }
    const ids = { partitionId: 0, topicId: TOPIC_ID }
    const members = { replicas, isr, leader, eligibleLeaderReplicas: elr }
    writeKafkaPartitionRecord(w, { ...ids, ...members, ...epochs, ...unused }, 2)
  })

export const partitionChange = (change: { leader?: number; isr?: number[] }) =>
  framed(KafkaRecordType.PartitionChange, 0, (w) => {
    writeKafkaPartitionChangeRecord(w, { partitionId: 0, topicId: TOPIC_ID, ...change }, 0)
  })

/**
 * Creates the log directory of a broker whose only partition, orders-0, contains the id of the
 * broker.
 */
export async function kafkaDirectory(
  disk: Disk,
  nodeId: number,
  records: readonly Buffer[],
): Promise<string> {
  const path = `/kafka-${nodeId}`
  for (const folder of ['__cluster_metadata-0', 'orders-0']) disk.makeDirectory(`${path}/${folder}`)
  const batch = buildBatch({
    records: records.map((value) => ({ key: null, value })),
    timestampMs: 1,
  })
  stampOffset(batch, 0, 3)
  const files = {
    'meta.properties': `version=1\ncluster.id=of-kafka\nnode.id=${nodeId}\n`,
    '.kafka_cleanshutdown': '{"version":0,"brokerEpoch":1}',
    '__cluster_metadata-0/00000000000000000000.log': batch,
    'orders-0/partition.metadata': `version: 0\ntopic_id: ${TOPIC_ID}`,
    'orders-0/00000000000000000000.log': String(nodeId),
  }
  for (const [name, content] of Object.entries(files)) {
    await disk.replaceWhole(`${path}/${name}`, Buffer.from(content))
  }
  return path
}
