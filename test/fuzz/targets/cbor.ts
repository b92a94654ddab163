import { CBOR_ENCODING } from '../../../src/gateways/kinesis/api/cbor.ts'
import { type Encoding, JSON_ENCODING } from '../../../src/gateways/kinesis/api/encoding.ts'
import { KinesisError } from '../../../src/gateways/kinesis/api/errors.ts'
import type { Call } from '../../../src/gateways/kinesis/operation.ts'
import { OPERATIONS } from '../../../src/gateways/kinesis/operations/table.ts'
import { oneOf, type Parser } from '../parser.ts'

const NAMES = Object.keys(OPERATIONS)
const StreamName = 'orders'
const StreamARN = 'arn:aws:kinesis:us-east-1:000000000000:stream/orders'
const ShardId = 'shardId-000000000000'

const requests = (Data: unknown, Timestamp: unknown) => ({
  PutRecord: { StreamARN, Data, PartitionKey: 'é', SequenceNumberForOrdering: '0', DryRun: false },
  PutRecords: { StreamName, Records: [{ Data, PartitionKey: 'a', ExplicitHashKey: '12' }] },
  GetShardIterator: { StreamName, ShardId, ShardIteratorType: 'AT_TIMESTAMP', Timestamp },
  ListShards: { StreamName, MaxResults: 100, ShardFilter: { Type: 'AFTER_SHARD_ID', ShardId } },
  CreateStream: { StreamName, ShardCount: 2, Tags: { team: 'a' } },
  RemoveTagsFromStream: { StreamName, TagKeys: ['team', 'b'] },
  SplitShard: { StreamName, ShardToSplit: ShardId, NewStartingHashKey: '1000' },
})

class ReachedGateway extends Error {}

/** The first byte chooses the operation, which runs until it needs the gateway. */
function parserOf(name: string, encoding: Encoding, data: unknown): Parser {
  const call = {
    encoding,
    region: 'us-east-1',
    get gateway(): never {
      throw new ReachedGateway()
    },
    get user(): never {
      throw new ReachedGateway()
    },
  } satisfies Omit<Call, 'request'> as unknown as Call
  return {
    name,
    seeds: Object.entries(requests(data, encoding.time(1_700_000_000_000))).map(([name, body]) =>
      Buffer.concat([Buffer.of(NAMES.indexOf(name)), Buffer.from(encoding.encode(body))]),
    ),
    isRefusal: oneOf(KinesisError),
    async run(input) {
      const operation = OPERATIONS[NAMES[(input[0] ?? 0) % NAMES.length]!]!
      try {
        await operation(encoding.decode(input.subarray(1)), call)
      } catch (error) {
        if (!(error instanceof ReachedGateway)) throw error
      }
    },
  }
}

export const parsers: readonly Parser[] = [
  parserOf('Kinesis in CBOR', CBOR_ENCODING, Buffer.from('data')),
  parserOf('Kinesis in JSON', JSON_ENCODING, 'ZGF0YQ=='),
]
