import { brokenPromises } from '../../checks/check.ts'
import { type KinesisHistory, kinesisChecks } from '../checks/kinesis.ts'
import { missing } from '../checks/messages.ts'
import type { Workload } from '../scene.ts'

const STREAM = { StreamName: 'streamed' }
const FIRST_SHARDS = ['shardId-000000000000', 'shardId-000000000001']
const MAX_OPEN_SHARDS = 3

interface Shard {
  readonly ShardId: string
  readonly HashKeyRange: { StartingHashKey: string; EndingHashKey: string }
  readonly SequenceNumberRange: { EndingSequenceNumber?: string }
}

interface Page {
  readonly Records: readonly { Data: string; SequenceNumber: string }[]
  readonly NextShardIterator?: string
  readonly ChildShards?: readonly { ShardId: string; ParentShards: readonly string[] }[]
}

function request(operation: string, json: object) {
  const headers = {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': `Kinesis_20131202.${operation}`,
  }
  return ['POST', '/', { json, headers }] as const
}

/**
 * Clients put records while another splits and merges shards. One reader follows the stream through
 * the faults, and another reads it afterwards.
 */
export const kinesis: Workload = {
  portKey: 'ottla.kinesis.port',
  port: 8400,
  begin(scene) {
    const { random } = scene
    const history: KinesisHistory = { sent: [], receivers: [], arrivals: [], receipts: [] }
    const call = async <Json = object>(operation: string, json: object) =>
      (await scene.call<Json>(...request(operation, json))).json

    const reshard = async () => {
      const listed = await call<{ Shards: Shard[] }>('ListShards', STREAM)
      if (listed === undefined) return false
      const firstHash = (shard: Shard) => BigInt(shard.HashKeyRange.StartingHashKey)
      const open = listed.Shards.filter((each) => !each.SequenceNumberRange.EndingSequenceNumber)
      open.sort((a, b) => Number(firstHash(a) - firstHash(b)))
      if (open.length > random.between(1, MAX_OPEN_SHARDS - 1)) {
        const [lower, upper] = open.slice(random.below(open.length - 1))
        const merge = { ShardToMerge: lower?.ShardId, AdjacentShardToMerge: upper?.ShardId }
        return (await call('MergeShards', { ...STREAM, ...merge })) !== undefined
      }
      const shard = random.pick(open)
      const middle = (firstHash(shard) + BigInt(shard.HashKeyRange.EndingHashKey)) / 2n
      const split = { ShardToSplit: shard.ShardId, NewStartingHashKey: String(middle) }
      return (await call('SplitShard', { ...STREAM, ...split })) !== undefined
    }

    /** Reads each shard once its parents have ended, as the Kinesis Client Library does. */
    const startReader = (receiver: string) => {
      history.receivers.push({ name: receiver, sinceMs: 0 })
      const ended = new Set<string>()
      const follow = async (shard: string) => {
        const from = { ...STREAM, ShardId: shard, ShardIteratorType: 'TRIM_HORIZON' }
        let iterator: string | undefined
        let page: Page | undefined
        while (page === undefined || page.NextShardIterator !== undefined) {
          await scene.pause(page?.Records.length === 0 || !scene.isHealed ? 800 : 20)
          iterator ??= (await call<{ ShardIterator: string }>('GetShardIterator', from))
            ?.ShardIterator
          if (iterator === undefined) continue
          page = await call<Page>('GetRecords', {
            ShardIterator: iterator,
            Limit: random.pick([3, 100]),
          })
          iterator = page?.NextShardIterator ?? iterator
          for (const { Data, SequenceNumber: sequenceNumber } of page?.Records ?? []) {
            history.arrivals.push({
              receiver,
              id: atob(Data),
              shard,
              sequenceNumber,
              atMs: scene.nowMs,
            })
          }
        }
        ended.add(shard)
        for (const { ShardId, ParentShards } of page.ChildShards ?? []) {
          if (ParentShards.every((parent) => ended.has(parent))) void follow(ShardId)
        }
      }
      for (const shard of FIRST_SHARDS) void follow(shard)
    }

    return {
      history,
      async prepare() {
        await scene.insist(
          ...request('CreateStream', { ...STREAM, ShardCount: FIRST_SHARDS.length }),
        )
      },
      async work() {
        startReader('follower')
        const writing = scene.write(history.sent, async ({ id, key }) => {
          const record = { ...STREAM, PartitionKey: key, Data: btoa(id) }
          const put = await call<{ ShardId: string; SequenceNumber: string }>('PutRecord', record)
          if (put)
            history.receipts.push({ id, shard: put.ShardId, sequenceNumber: put.SequenceNumber })
          return put !== undefined
        })
        await Promise.all([writing, scene.repeat(4_000, reshard)])
        startReader('last reader')
        await scene.arrival(() => missing(history, history.arrivals))
      },
      broken: () => brokenPromises(kinesisChecks, history),
    }
  },
}
