import { ApiKey, type ApiName } from '#protocol'
import { isObject } from '../../../base/json/json.ts'
import type { RecordedRequest } from '../../../client/replay/recorded-request.ts'
import {
  baseSequenceOf,
  HEADER_BYTES,
  isTransactional,
  lastOffsetDeltaOf,
  MAGIC,
  magicOf,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'
import { buildBatch } from '../../../records/build.ts'
import { ToolFailure } from '../tool-failure.ts'

/** Parses the output of `broker.recorder.toJsonLines()`. Throws `ToolFailure`. */
export function readRecording(text: string, path: string): RecordedRequest[] {
  return text.split('\n').flatMap((line, index) => {
    if (line.trim() === '') return []
    const request = requestOf(line)
    if (request !== undefined) return [request]
    throw new ToolFailure(`${path}: line ${index + 1} is not a request of a flight recorder`)
  })
}

function requestOf(line: string): RecordedRequest | undefined {
  let value: unknown
  try {
    value = JSON.parse(line, revived)
  } catch {
    return undefined
  }
  if (!isObject(value)) return undefined
  const { startMs, durationMs, connectionId, clientId, api, apiVersion, request, response } = value
  const isWhole =
    typeof startMs === 'number' &&
    typeof connectionId === 'number' &&
    typeof apiVersion === 'number' &&
    isApi(api) &&
    isObject(request)
  if (!isWhole) return undefined
  return {
    startMs,
    durationMs: typeof durationMs === 'number' ? durationMs : undefined,
    connectionId,
    clientId: typeof clientId === 'string' ? clientId : null,
    api,
    apiVersion,
    request,
    response,
  }
}

function isApi(name: unknown): name is ApiName {
  return typeof name === 'string' && name in ApiKey
}

/**
 * Restores bytes. For record batches in responses the recorder stores only the size, so a
 * placeholder stands for them.
 */
function revived(name: string, value: unknown): unknown {
  if (name === 'records' && typeof value === 'string') {
    return Number.parseInt(value, 10) === 0 ? null : [Buffer.alloc(1)]
  }
  if (!isObject(value) || typeof value['base64'] !== 'string') return value
  const bytes = Buffer.from(value['base64'], 'base64')
  return name === 'records' && value['bytes'] !== undefined ? standIn(bytes) : bytes
}

/** Builds a batch with the same number of empty records from the same producer. */
function standIn(header: Buffer): Buffer {
  if (header.length < HEADER_BYTES || magicOf(header, 0) !== MAGIC) return header
  return buildBatch({
    records: Array.from({ length: lastOffsetDeltaOf(header, 0) + 1 }, () => ({
      key: null,
      value: null,
    })),
    timestampMs: maxTimestampOf(header, 0),
    transactional: isTransactional(header, 0),
    producerId: producerIdOf(header, 0),
    producerEpoch: producerEpochOf(header, 0),
    baseSequence: baseSequenceOf(header, 0),
  })
}
