import type { Log } from '../../../../src/broker/log/log.ts'
import { HEADER_BYTES } from '../../../../src/records/batch.ts'
import { readAll, type StoredBatch } from '../log-model.ts'

const EMPTY_BATCH_LENGTH = Buffer.alloc(HEADER_BYTES).toString('base64', 16).length

export interface ExpectedBatch extends StoredBatch {
  readonly leaderEpoch: number
  /** In a compacted log, the key of its only record. */
  readonly key: string | undefined
}

/** The promises about one partition at the time of a disk operation. */
export interface ExpectedLog {
  readonly topic: string
  readonly topicId: string
  /** Accepted and not truncated, also those below the log start. A crash leaves a prefix. */
  readonly batches: readonly ExpectedBatch[]
  /** Batches below it survive. */
  readonly durableOffset: number
  /** Offsets below it do not reappear. */
  readonly startOffset: number
  /** The highest log start offset that was requested. */
  readonly wantedStartOffset: number
  /** True during a deletion or `restartAt`, which may leave any part of the batches. */
  readonly isBeingEmptied: boolean
}

/** Returns the promises that a recovered log breaks. */
export async function wrongWith(log: Log, expected: ExpectedLog): Promise<string[]> {
  // Compaction may leave the header of a batch without its records.
  const found = (await readAll(log)).filter(({ bytes }) => bytes.length > EMPTY_BATCH_LENGTH)
  const broken = found
    .filter((batch) => !expected.batches.some((each) => isSame(each, batch)))
    .map(({ baseOffset }) => `the batch at ${baseOffset} is truncated, deleted or unknown`)
  if (!expected.isBeingEmptied) {
    const kept = expected.batches.filter(({ nextOffset }) => nextOffset <= log.logEndOffset)
    broken.push(
      ...wrongOffsets(log, expected),
      ...missing(log, kept, found),
      ...wrongEpochs(log, kept),
      ...wrongProducers(log, kept),
    )
  }
  return broken.map((line) => `${expected.topic}: ${line}`)
}

function isSame(one: StoredBatch, other: StoredBatch): boolean {
  return one.baseOffset === other.baseOffset && one.bytes === other.bytes
}

function wrongOffsets({ logStartOffset, logEndOffset }: Log, expected: ExpectedLog): string[] {
  const { batches, durableOffset, startOffset, wantedStartOffset } = expected
  const broken: string[] = []
  if (logStartOffset < startOffset) {
    broken.push(`begins at ${logStartOffset}, had begun at ${startOffset}`)
  }
  if (logStartOffset > Math.max(startOffset, wantedStartOffset)) {
    broken.push(`begins at ${logStartOffset}, which nobody asked for`)
  }
  const durableEnd = batches.findLast(({ nextOffset }) => nextOffset <= durableOffset)?.nextOffset
  if (logEndOffset < (durableEnd ?? 0)) {
    broken.push(`ends at ${logEndOffset}, ${durableEnd} was durable`)
  }
  return broken
}

function missing(
  log: Log,
  kept: readonly ExpectedBatch[],
  found: readonly StoredBatch[],
): string[] {
  const isReplaced = ({ key, baseOffset }: ExpectedBatch) =>
    key !== undefined && kept.some((later) => later.key === key && later.baseOffset > baseOffset)
  return kept
    .filter((batch) => batch.nextOffset > log.logStartOffset && !isReplaced(batch))
    .filter((batch) => !found.some((each) => isSame(each, batch)))
    .map(({ baseOffset }) => `the batch at ${baseOffset} is missing`)
}

function wrongEpochs(log: Log, kept: readonly ExpectedBatch[]): string[] {
  const readable = kept.filter(({ nextOffset }) => nextOffset > log.logStartOffset)
  const broken = readable
    .filter(({ nextOffset, leaderEpoch }) => log.epochAt(nextOffset - 1) !== leaderEpoch)
    .map(({ baseOffset, leaderEpoch }) => `the batch at ${baseOffset} is of epoch ${leaderEpoch}`)
  const latest = readable.at(-1)?.leaderEpoch ?? log.latestEpoch
  if (log.latestEpoch !== latest) broken.push(`latest epoch ${log.latestEpoch}, not ${latest}`)
  return broken
}

function wrongProducers(log: Log, kept: readonly ExpectedBatch[]): string[] {
  const wanted: Record<number, number> = {}
  for (const { producerId, baseSequence, baseOffset, nextOffset } of kept) {
    if (producerId >= 0) wanted[producerId] = baseSequence + nextOffset - baseOffset - 1
  }
  const known: Record<number, number> = {}
  for (const { producerId, lastSequence } of log.producers()) known[producerId] = lastSequence
  const [is, shall] = [JSON.stringify(known), JSON.stringify(wanted)]
  return is === shall ? [] : [`last sequences ${is}, not ${shall}`]
}
