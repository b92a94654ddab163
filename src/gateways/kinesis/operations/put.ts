import { inAccount, invalidArgument, KinesisError } from '../api/errors.ts'
import { HASH_KEY, SEQUENCE_NUMBER, STREAM, streamNameOf } from '../api/members.ts'
import { blob, flag, list, required, structure, text } from '../api/shapes.ts'
import { type Operations, operation } from '../operation.ts'
import { MAX_KEY_LENGTH } from '../records/page-body.ts'
import { put, sizeOf } from '../records/put.ts'
import { shardIn } from '../records/sequence-numbers.ts'

const MAX_REQUEST_BYTES = 10 * 1024 * 1024

const RECORD = {
  PartitionKey: text({ min: 1, max: MAX_KEY_LENGTH }),
  ExplicitHashKey: HASH_KEY,
  Data: required(blob({ max: MAX_REQUEST_BYTES })),
}

export const putOperations: Operations = {
  PutRecord: operation(
    { SequenceNumberForOrdering: SEQUENCE_NUMBER, DryRun: flag, ...RECORD, ...STREAM },
    async (input, call) => {
      const { SequenceNumberForOrdering: earlier, DryRun } = input
      const streamName = streamNameOf(input)
      // A later put of a key always gets a higher number, so the given one is only checked for
      // form.
      if (earlier !== undefined && earlier !== '0' && shardIn(earlier) === undefined) {
        throw invalidArgument(
          `ExclusiveMinimumSequenceNumber ${earlier} used in PutRecord on stream ${inAccount(streamName)} is invalid.`,
        )
      }
      const [result = {}] = await put(call, {
        streamName,
        records: [input],
        DryRun,
        pathOf: () => [],
      })
      if (result instanceof KinesisError) throw result
      return result
    },
  ),

  PutRecords: operation(
    { Records: required(list(structure(RECORD), { min: 1, max: 500 })), DryRun: flag, ...STREAM },
    async (input, call) => {
      const { Records: records, DryRun } = input
      const streamName = streamNameOf(input)
      const bytes = records.reduce((sum, record) => sum + sizeOf(record), 0)
      if (bytes > MAX_REQUEST_BYTES) throw invalidArgument('Records size exceeds 10 MB limit')
      const pathOf = (index: number) => ['Records', index + 1]
      const results = await put(call, { streamName, records, DryRun, pathOf })
      let failed = 0
      const Records = results.map((result) => {
        if (!(result instanceof KinesisError)) return result
        failed++
        return { ErrorCode: result.type, ErrorMessage: result.message }
      })
      return { FailedRecordCount: failed, Records }
    },
  ),
}
