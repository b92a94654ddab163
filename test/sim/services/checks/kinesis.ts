import type { Check } from '../../checks/check.ts'
import {
  type Arrival,
  type Messages,
  missing,
  onlyWhatWasSent,
  overtaking,
  placeOf,
  repeated,
  somethingAchieved,
} from './messages.ts'

interface Position {
  readonly shard: string
  readonly sequenceNumber: string
}

/** A receiver reads the whole stream, and each shard after its parents. */
export interface KinesisHistory extends Messages {
  readonly arrivals: (Arrival & Position)[]
  /** The answers to the acknowledged puts. */
  readonly receipts: (Position & { readonly id: string })[]
}

export const kinesisChecks: readonly Check<KinesisHistory>[] = [
  somethingAchieved,
  onlyWhatWasSent,
  {
    name: 'puts-read-once',
    promise: 'a reader gets each acknowledged put, and no put twice',
    find: (history) => [...missing(history, history.arrivals), ...repeated(history.arrivals)],
  },
  {
    name: 'one-sequence-number',
    promise: 'a record has the shard and the sequence number that its put was given',
    find: ({ arrivals, receipts }) => {
      const textOf = ({ shard, sequenceNumber }: Position) => `${shard} ${sequenceNumber}`
      const given = new Map([...arrivals, ...receipts].map((each) => [each.id, textOf(each)]))
      return arrivals
        .filter((each) => textOf(each) !== given.get(each.id))
        .map((each) => `${placeOf(each)} is at ${textOf(each)}, not at ${given.get(each.id)}`)
    },
  },
  {
    name: 'kinesis-key-order',
    promise:
      'the records of a key are read in order, with growing numbers, across splits and merges',
    find: (history) =>
      overtaking(
        history,
        history.arrivals,
        (_id, { sequenceNumber }, [earlier]) =>
          earlier !== undefined && BigInt(earlier.sequenceNumber) < BigInt(sequenceNumber),
      ),
  },
]
