import { requestFrame } from '../../../raw-client.ts'

export function heartbeat(correlationId: number, groupId = 'g', clientId?: string | null): Buffer {
  return requestFrame(
    'Heartbeat',
    4,
    correlationId,
    { groupId, generationId: 1, memberId: 'm' },
    clientId,
  )
}

export function fetch(correlationId: number): Buffer {
  return requestFrame('Fetch', 12, correlationId, { maxWaitMs: 1000, minBytes: 1, topics: [] })
}

export function produce(correlationId: number, acks: number, records: Buffer): Buffer {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  return requestFrame('Produce', 9, correlationId, { acks, timeoutMs: 1000, topicData })
}
