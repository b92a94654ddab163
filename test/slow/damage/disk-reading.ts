import { ErrorCode, errorName } from '#protocol'
import { until } from '../../../compat-tests/servers/until.ts'
import { logsCommand } from '../../../src/cli/logs/command.ts'
import type { LogsCommand } from '../../../src/cli/logs/options.ts'
import { styleFor } from '../../../src/cli/style.ts'
import { type ReceivedRecord, recordsFrom } from '../../../src/client/received-records.ts'
import type { Disk } from '../../../src/env/env.ts'
import { buildBatch } from '../../../src/records/build.ts'
import type { BrokerClient } from '../../broker-client.ts'
import type { Expected } from './full-node.ts'

const PATIENCE_MS = 20_000

/** What a consumer gets from the start of a partition to its end. */
export interface Reading {
  readonly startOffset: number
  readonly endOffset: number
  readonly records: readonly ReceivedRecord[]
  /** Offsets at which a fetch has failed with CORRUPT_MESSAGE. */
  readonly refused: readonly number[]
}

export function offsetAt(
  client: BrokerClient,
  topic: string,
  timestamp: number,
  regainLead?: () => Promise<unknown>,
): Promise<number> {
  return patiently(`an offset of ${topic}`, async () => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }]
    const response = await client.send('ListOffsets', 7, { replicaId: -1, topics })
    const { errorCode, offset } = response.topics[0]!.partitions[0]!
    if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) await regainLead?.()
    return errorCode === ErrorCode.NONE ? offset : errorName(errorCode)
  })
}

/** Retries what clients retry. Rejects if a fetch gets neither records nor an error. */
export async function readAll(
  client: BrokerClient,
  topic: string,
  isCommitted: boolean,
  regainLead?: () => Promise<unknown>,
): Promise<Reading> {
  const records: ReceivedRecord[] = []
  const refused: number[] = []
  const endOffset = await offsetAt(client, topic, -1, regainLead)
  const startOffset = await offsetAt(client, topic, -2, regainLead)
  for (let offset = startOffset; offset < endOffset;) {
    const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1 << 20 }]
    offset = await patiently(`offset ${offset} of ${topic}`, async () => {
      const { responses } = await client.send('Fetch', 11, {
        ...{ maxWaitMs: 20, minBytes: 1, maxBytes: 1 << 20, isolationLevel: isCommitted ? 1 : 0 },
        topics: [{ topic, partitions }],
        forgottenTopicsData: [],
      })
      const fetched = responses[0]!.partitions[0]!
      if (fetched.errorCode === ErrorCode.CORRUPT_MESSAGE) {
        refused.push(offset)
        return offset + 1
      }
      if (fetched.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) await regainLead?.()
      const read = recordsFrom(topic, fetched, offset)
      records.push(...read.records)
      return read.nextOffset > offset ? read.nextOffset : errorName(fetched.errorCode)
    })
  }
  return { startOffset, endOffset, records, refused }
}

/** Repeats `attempt` while it returns the name of an error. */
export async function patiently(
  what: string,
  attempt: () => Promise<number | string>,
): Promise<number> {
  let last: number | string = ''
  const isAnswered = async () => {
    last = await attempt()
    return typeof last === 'number'
  }
  await until(what, isAnswered, PATIENCE_MS).catch((cause: unknown) => {
    throw new Error(`${what}: no answer but ${last}`, { cause })
  })
  return Number(last)
}

/** Resolves to the offset of the record. */
export function append(client: BrokerClient, topic: string, key: string, value: string) {
  const record = { key: Buffer.from(key), value: Buffer.from(value) }
  return patiently(`a write to ${topic}`, async () => {
    const records = buildBatch({ records: [record], timestampMs: Date.now() })
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
    const { responses } = await client.send('Produce', 9, { acks: -1, timeoutMs: 5000, topicData })
    const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
    return errorCode === ErrorCode.NONE ? baseOffset : errorName(errorCode)
  })
}

export function linesOf(records: readonly (ReceivedRecord | Expected)[]): string[] {
  const short = (value: unknown) => `${String(value).replace(/\.+$/, '')}+${String(value).length}`
  return records.map(({ offset, key, value }) => `${offset} ${key} ${short(value)}`)
}

export async function logs(disk: Disk, command: LogsCommand) {
  let text = ''
  const write = async (more: string) => {
    text += more
  }
  const code = await logsCommand(command, { disk, style: styleFor(false), write })
  return { code, text }
}
