import { shownBytes, withRecord } from '../../../notices/shown-record.ts'
import { jsonWriter, schemalessText } from '../../data/json-text.ts'
import type { Origin } from '../../data/record.ts'
import type { Data } from '../../data/schema.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Stage } from './conversion.ts'
import type { RunContext } from './run.ts'

const PARTS: Readonly<Record<Stage['name'], string>> = {
  KEY_CONVERTER: 'has a key that cannot be converted',
  VALUE_CONVERTER: 'has a value that cannot be converted',
  HEADER_CONVERTER: 'cannot be converted',
  TRANSFORMATION: 'cannot be transformed',
  TASK_PUT: 'cannot be stored',
  KAFKA_PRODUCE: 'cannot be written',
}

const HOW_TO_SKIP = {
  source: 'To skip such records, set errors.tolerance=all.',
  sink: 'To go on without such records, set errors.tolerance=all, and errors.deadletterqueue.topic.name to keep them.',
}

const READABLE = { hasNumericDecimals: true, replacesNullWithDefault: false }

/** A key or a value, as it is in the topic or converted. */
type Part = Buffer | null | Data

/** Counts and logs a bad record, or throws `ConnectError` if it fails the task (KIP-298). */
export function tolerate(
  { task, reporter, context }: RunContext,
  place: Origin | { readonly topic: string },
  stage: Stage,
  error: DataError,
  { key, value }: { readonly key: Part; readonly value: Part },
): void {
  const { isTolerant, isLogged, logsOrigin } = task.plan.errors
  const isRead = 'offset' in place
  if (isLogged) {
    const fields = { stage: stage.name, class: stage.className, reason: error.message }
    context.logger.warn({ ...fields, ...(logsOrigin && place) }, 'a connector has a bad record')
  }
  if (!isTolerant) {
    const record = isRead
      ? `The record at offset ${place.offset} of ${place.topic}-${place.partition}`
      : `A record for the topic ${place.topic}`
    const reason = error.message.replace(/\.?$/, '.')
    const how = HOW_TO_SKIP[isRead ? 'sink' : 'source']
    const shown = context.showsRecords ? `key ${textOf(key)}, value ${textOf(value)}` : undefined
    const message = withRecord(`${record} ${PARTS[stage.name]}: ${reason} ${how}`, shown)
    throw new ConnectError(message, { cause: error })
  }
  reporter.counts.errors++
  reporter.changed()
}

function textOf(part: Part): string {
  if (part === null || Buffer.isBuffer(part)) return shownBytes(part)
  try {
    return part.schema === null
      ? schemalessText(part.value)
      : jsonWriter(part.schema, READABLE)(part.value)
  } catch (error) {
    if (error instanceof DataError) return 'that does not fit its schema'
    throw error
  }
}
