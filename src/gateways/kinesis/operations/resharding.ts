import { streamFor } from '../access.ts'
import { streamArn } from '../api/arns.ts'
import { inAccount, invalidArgument, limitExceeded, validationError } from '../api/errors.ts'
import { HASH_KEY, NAME, type NamesStream, STREAM } from '../api/members.ts'
import { integer, oneOf, required } from '../api/shapes.ts'
import { type Call, type Operations, operation } from '../operation.ts'
import { couldNotFind } from '../records/positions.ts'
import { hashOf, numberOf } from '../streams/hash-keys.ts'
import { closedBy, Plan } from '../streams/plan.ts'
import {
  isOpen,
  MAX_OPEN_SHARDS,
  parseShardId,
  type Shard,
  type StoredStream,
  type Stream,
  shardIdOf,
} from '../streams/stream.ts'
import { unexpiredShards } from './list-shards.ts'

/** The limit on a stream's shards includes closed ones that have not expired. */
const MAX_SHARDS = 50_000

export const reshardingOperations: Operations = {
  SplitShard: operation(
    { NewStartingHashKey: required(HASH_KEY), ShardToSplit: required(NAME), ...STREAM },
    async (input, call) => {
      await reshard(call, input, (plan, stream) => {
        const shard = openShard(stream, input.ShardToSplit)
        const hashKey = BigInt(input.NewStartingHashKey)
        const [first, last] = [numberOf(shard.firstHash), numberOf(shard.lastHash)]
        if (hashKey <= first + 1n || hashKey >= last) {
          throw invalidArgument(
            `NewStartingHashKey ${hashKey} used in SplitShard() on shard ${shardIdOf(shard.id)} in stream ${inAccount(stream.name)} is not both greater than one plus the shard's StartingHashKey ${first} and less than the shard's EndingHashKey ${last}.`,
          )
        }
        plan.split(shard, hashOf(hashKey))
      })
      return {}
    },
  ),

  MergeShards: operation(
    { ShardToMerge: required(NAME), AdjacentShardToMerge: required(NAME), ...STREAM },
    async (input, call) => {
      await reshard(call, input, (plan, stream) => {
        const one = openShard(stream, input.ShardToMerge)
        const other = openShard(stream, input.AdjacentShardToMerge)
        // As in AWS, the shard with the lower hash keys must be named first.
        if (numberOf(one.lastHash) + 1n !== numberOf(other.firstHash)) {
          throw invalidArgument(
            `Shards ${shardIdOf(one.id)} and ${shardIdOf(other.id)} in stream ${inAccount(stream.name)} are not an adjacent pair of shards eligible for merging`,
          )
        }
        plan.merge(one, other)
      })
      return {}
    },
  ),

  UpdateShardCount: operation(
    {
      TargetShardCount: required(integer({ min: 1 })),
      ScalingType: required(oneOf('UNIFORM_SCALING')),
      ...STREAM,
    },
    async (input, call) => {
      const target = input.TargetShardCount
      const { name, openShards } = await reshard(call, input, (plan, { shards }) => {
        const current = shards.filter(isOpen).length
        const counts = `Current open shard count: ${current} Target shard count: ${target}`
        if (target > 2 * current) {
          throw invalidArgument(
            `UpdateShardCount cannot scale up over double your current open shard count. ${counts}`,
          )
        }
        if (target < current / 2) {
          throw invalidArgument(
            `UpdateShardCount cannot scale down below half your current open shard count. ${counts}`,
          )
        }
        plan.scaleTo(target)
      })
      return {
        StreamName: name,
        StreamARN: streamArn(call.region, name),
        CurrentShardCount: openShards.length,
        TargetShardCount: target,
      }
    },
  ),
}

/** Checks the limit on shards, and charges the user's partition quota. Throws `KinesisError`. */
export function allowShards({ user, gateway }: Call, current: number, added: number): void {
  if (added <= 0) return
  if (current + added > MAX_OPEN_SHARDS) {
    throw limitExceeded(
      `This request would exceed the shard limit for the stream. Current shard count: ${current}. Limit: ${MAX_OPEN_SHARDS}. Number of additional shards that would have resulted from this request: ${added}.`,
    )
  }
  if (user.quota(gateway.client.settings.clientId)?.mayCreate(added) === false) {
    throw limitExceeded('Rate exceeded: your quota for new partitions is used up.')
  }
}

/** Reshards a stream as `fill` plans it. Resolves to the stream as it was before. */
async function reshard(
  call: Call,
  input: NamesStream,
  fill: (plan: Plan, stream: StoredStream) => void,
): Promise<Stream> {
  const before = await streamFor(call, 'ALTER', input)
  if (before.mode === 'ON_DEMAND') {
    throw validationError(
      `Request is invalid. Stream ${inAccount(before.name)} is in On-Demand mode.`,
    )
  }
  // The planner may run again, and the quota is charged only once.
  let isCharged = false
  await call.gateway.streams.reshard(before, (stream) => {
    const plan = new Plan(stream)
    fill(plan, stream)
    const children = plan.children()
    if (unexpiredShards(call, before).length + children.length > MAX_SHARDS) {
      throw limitExceeded(
        `A stream has at most ${MAX_SHARDS} shards, with closed ones that have not expired.`,
      )
    }
    const added = children.length - closedBy(children).size
    if (!isCharged) allowShards(call, stream.shards.filter(isOpen).length, added)
    isCharged = true
    return children
  })
  return before
}

function openShard({ name, shards }: StoredStream, shardId: string): Shard {
  const id = parseShardId(shardId)
  const shard = shards.find((each) => each.id === id)
  if (shard === undefined) throw couldNotFind(id === undefined ? shardId : shardIdOf(id), name)
  if (isOpen(shard)) return shard
  throw invalidArgument(
    `Shard ${shardIdOf(shard.id)} in stream ${inAccount(name)} has already been merged or split, and thus is not eligible for merging or splitting.`,
  )
}
