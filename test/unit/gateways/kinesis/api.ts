import { createHash } from 'node:crypto'
import type { ChildShard, Shard } from '@aws-sdk/client-kinesis'
import { onLoopback } from '../../../cloud-sdks.ts'

/** A refusal, as its type and its message. */
export class Refusal extends Error {
  readonly status: number

  constructor(status: number, body: { __type: string; message?: string; Message?: string }) {
    super(
      `${body.__type}: ${body.__type === 'SerializationException' ? body.Message : body.message}`,
    )
    this.status = status
  }
}

export interface ReadRecord {
  readonly SequenceNumber: string
  readonly ApproximateArrivalTimestamp: number
  readonly PartitionKey?: string
  /** In base64. */
  readonly Data: string
}

export interface RecordsPage {
  readonly Records: readonly ReadRecord[]
  readonly NextShardIterator?: string
  readonly MillisBehindLatest: number
  readonly ChildShards?: readonly ChildShard[]
}

export interface PutEntry {
  readonly ShardId?: string
  readonly SequenceNumber?: string
  readonly ErrorCode?: string
  readonly ErrorMessage?: string
}

export const base64 = (text: string) => Buffer.from(text).toString('base64')
export const MIB = 1024 * 1024
/** A record of this size, of which the key has 768 bytes. */
export const sized = (bytes: number) => ({
  PartitionKey: '€'.repeat(256),
  Data: base64('x'.repeat(bytes - 768)),
})
export const textOf = ({ Data }: ReadRecord) => Buffer.from(Data, 'base64').toString()
export const shardId = (id: number) => `shardId-${String(id).padStart(12, '0')}`
export const arnOf = (stream: string) => `arn:aws:kinesis:us-east-1:000000000000:stream/${stream}`

export function isInRange(key: string, { HashKeyRange: range }: Shard): boolean {
  const hash = BigInt(`0x${createHash('md5').update(key).digest('hex')}`)
  return BigInt(range?.StartingHashKey ?? 1) <= hash && hash <= BigInt(range?.EndingHashKey ?? 0)
}

let streams = 0

/** The API in plain JSON, which needs no SDK. Calls reject with `Refusal`. */
export class Api {
  readonly #url: URL

  constructor(url: string | undefined) {
    this.#url = onLoopback(url)
  }

  post(operation: string, body: string | Uint8Array, type = 'json'): Promise<Response> {
    const headers = {
      'x-amz-target': `Kinesis_20131202.${operation}`,
      'content-type': `application/x-amz-${type}-1.1`,
    }
    return fetch(this.#url, { method: 'POST', headers, body })
  }

  async call<Output = Record<string, unknown>>(operation: string, input = {}): Promise<Output> {
    const response = await this.post(operation, JSON.stringify(input))
    const output = JSON.parse((await response.text()) || '{}')
    if (!response.ok) throw new Refusal(response.status, output)
    return output
  }

  /** Resolves to the type and the message of the error. */
  refusal(operation: string, input = {}): Promise<string> {
    return this.call(operation, input).then(
      () => 'none',
      ({ message }: Error) => message,
    )
  }

  /** Creates a stream with a new name. */
  async stream(ShardCount: number | undefined = 1, more = {}): Promise<string> {
    const StreamName = `stream-${++streams}`
    await this.call('CreateStream', { StreamName, ShardCount, ...more })
    return StreamName
  }

  async summary(StreamName: string): Promise<Record<string, unknown>> {
    type Output = { StreamDescriptionSummary: Record<string, unknown> }
    return (await this.call<Output>('DescribeStreamSummary', { StreamName }))
      .StreamDescriptionSummary
  }

  async shards(StreamName: string, ShardFilter?: object): Promise<Shard[]> {
    return (await this.call<{ Shards: Shard[] }>('ListShards', { StreamName, ShardFilter })).Shards
  }

  openShards(stream: string): Promise<Shard[]> {
    return this.shards(stream, { Type: 'AT_LATEST' })
  }

  async put(StreamName: string, records: readonly [key: string, data: string][]) {
    const Records = records.map(([PartitionKey, data]) => ({ PartitionKey, Data: base64(data) }))
    return (await this.call<{ Records: PutEntry[] }>('PutRecords', { StreamName, Records })).Records
  }

  async iterator(StreamName: string, shard: number | string = 0, position = {}): Promise<string> {
    const ShardId = typeof shard === 'number' ? shardId(shard) : shard
    const input = { StreamName, ShardId, ShardIteratorType: 'TRIM_HORIZON', ...position }
    return (await this.call<{ ShardIterator: string }>('GetShardIterator', input)).ShardIterator
  }

  page(ShardIterator: string | undefined, Limit?: number): Promise<RecordsPage> {
    return this.call('GetRecords', { ShardIterator, Limit })
  }

  /** Resolves to the records of a shard, up to its end or its tip. */
  async read(stream: string, shard: number | string = 0, position = {}): Promise<ReadRecord[]> {
    const records: ReadRecord[] = []
    let iterator: string | undefined = await this.iterator(stream, shard, position)
    while (iterator !== undefined) {
      const page: RecordsPage = await this.page(iterator)
      records.push(...page.Records)
      iterator = page.MillisBehindLatest > 0 ? page.NextShardIterator : undefined
    }
    return records
  }

  async texts(stream: string, shard: number | string = 0, position = {}): Promise<string[]> {
    return (await this.read(stream, shard, position)).map(textOf)
  }

  /** Resolves to all records, parents first. */
  async readAll(stream: string): Promise<(ReadRecord & { shard: Shard })[]> {
    const all = []
    for (const shard of await this.shards(stream)) {
      for (const record of await this.read(stream, shard.ShardId)) all.push({ shard, ...record })
    }
    return all
  }

  split(StreamName: string, { ShardId, HashKeyRange: range }: Shard): Promise<unknown> {
    const middle =
      (BigInt(range?.StartingHashKey ?? 0) + BigInt(range?.EndingHashKey ?? 0) + 1n) / 2n
    const input = { StreamName, ShardToSplit: ShardId, NewStartingHashKey: String(middle) }
    return this.call('SplitShard', input)
  }

  merge(StreamName: string, one: number, other: number): Promise<unknown> {
    const input = { StreamName, ShardToMerge: shardId(one), AdjacentShardToMerge: shardId(other) }
    return this.call('MergeShards', input)
  }

  scale(StreamName: string, TargetShardCount: number): Promise<unknown> {
    const input = { StreamName, TargetShardCount, ScalingType: 'UNIFORM_SCALING' }
    return this.call('UpdateShardCount', input)
  }
}
