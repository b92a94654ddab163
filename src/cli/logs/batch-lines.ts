import { escapeControls } from '../../base/escape-controls.ts'
import { countWithNoun } from '../../base/plural.ts'
import { dateAt } from '../../env/node/date-at.ts'
import {
  baseOffsetOf,
  codecOf,
  hasValidCrc,
  isControl,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  recordCountOf,
  recordTimestampOf,
} from '../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { codecById } from '../../records/codecs/codecs.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import { isProducerReset } from '../../records/producer-reset.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import { readMarker } from '../../records/transaction-marker.ts'
import type { Style } from '../style.ts'
import { withoutMirrorSecrets } from './mirror-secrets.ts'
import type { Output } from './output.ts'

/** A batch at index `at` of `bytes`, and at `position` of its file. */
export interface PlacedBatch {
  readonly bytes: Buffer
  readonly at: number
  readonly position: number
  readonly size: number
}

export interface Detail {
  readonly batches: boolean
  readonly records: boolean
}

export async function showBatch(
  out: Pick<Output, 'line'>,
  style: Style,
  batch: PlacedBatch,
  { records }: Detail,
): Promise<void> {
  await out.line(`    ${style.dim(batchText(batch))}`)
  if (records) await showRecords(out, batch)
}

async function showRecords(out: Pick<Output, 'line'>, { bytes, at }: PlacedBatch): Promise<void> {
  const marker = isControl(bytes, at) ? readMarker(bytes, at) : undefined
  if (marker !== undefined) {
    const what = marker.committed ? 'committed' : 'aborted'
    const producer = `producer ${producerIdOf(bytes, at)}`
    return out.line(`      ${baseOffsetOf(bytes, at)}  the transaction of ${producer}: ${what}`)
  }
  if (isProducerReset(bytes, at)) {
    return out.line(
      `      ${baseOffsetOf(bytes, at)}  the producers of a mirror's source are forgotten`,
    )
  }
  const cursor = recordsOrDefect(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
  while (cursor.next()) await out.line(`      ${recordText(bytes, at, cursor)}`)
  if (cursor.defect !== undefined) await out.line(`      unreadable: ${cursor.defect}`)
}

export function timeText(timestampMs: number): string {
  return timestampMs < 0 || timestampMs > LAST_DATE_MS
    ? 'no time'
    : dateAt(timestampMs).toISOString()
}

/** Latest time that a JavaScript `Date` can represent. */
const LAST_DATE_MS = 8.64e15

/** Formats a record as `offset  time  key = value`, followed by its headers. */
function recordText(bytes: Buffer, at: number, cursor: RecordCursor): string {
  const timestampMs = recordTimestampOf(bytes, at, cursor.timestampDelta)
  const headers = cursor.headers().map(({ key, value }) => `${shown(key)}: ${shown(value)}`)
  return [
    `${baseOffsetOf(bytes, at) + cursor.offsetDelta}  ${timeText(timestampMs)}`,
    `  ${shown(cursor.key())} = ${shown(withoutMirrorSecrets(cursor.value()))}`,
    ...(headers.length === 0 ? [] : [`  {${headers.join(', ')}}`]),
  ].join('')
}

/** Quotes a text, and escapes the control characters that would affect a terminal. */
function shown(bytes: Buffer | string | null): string {
  return bytes === null ? 'null' : escapeControls(JSON.stringify(bytes.toString()))
}

function batchText({ bytes, at, position, size }: PlacedBatch): string {
  const codec = codecById(codecOf(bytes, at))?.name
  const producerId = producerIdOf(bytes, at)
  return [
    `offsets ${baseOffsetOf(bytes, at)} to ${lastOffsetOf(bytes, at)}`,
    countWithNoun(recordCountOf(bytes, at), 'record'),
    `${size} bytes at ${position}`,
    `leader epoch ${leaderEpochOf(bytes, at)}`,
    ...(codec === undefined ? [] : [codec]),
    ...(producerId < 0 ? [] : [`producer ${producerId}`]),
    ...(hasValidCrc(bytes, at) ? [] : ['DAMAGED']),
  ].join(', ')
}
