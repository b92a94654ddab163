import { endsStep, type Steps } from '../../../base/steps.ts'
import { keyOf } from '../../../client/refused-records.ts'
import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import {
  EXPECTED_OFFSET_HEADER,
  expectedOffsetHeader,
  expectedOffsetOf,
  NO_RECORD,
} from '../../../records/expected-offset.ts'
import { shown } from '../../../services/input/input-error.ts'
import type { BodyRecord } from './json-body.ts'

/** Returns the offset that a request expects by its query or headers. Throws `HttpError`. */
export function expectedOffsetIn(request: HttpRequest): number | undefined {
  const [matching, notMatching] = [request.header('if-match'), request.header('if-none-match')]
  if (notMatching !== undefined && notMatching !== '*') {
    throw new HttpError(400, 'If-None-Match must be *. To expect an offset, send If-Match')
  }
  const offsets = [
    parsed('expected-offset', request.query.get('expected-offset') ?? undefined),
    parsed(EXPECTED_OFFSET_HEADER, request.header(EXPECTED_OFFSET_HEADER)),
    // A weak ETag is accepted, because a proxy that compresses makes tags weak.
    parsed('If-Match', matching?.replace(/^(?:W\/)?"(.*)"$/, '$1')),
    notMatching === '*' ? NO_RECORD : undefined,
  ].filter((offset) => offset !== undefined)
  if (offsets.every((offset) => offset === offsets[0])) return offsets[0]
  throw new HttpError(400, `the request expects different offsets: ${offsets.join(' and ')}`)
}

function parsed(name: string, text: string | undefined): number | undefined {
  const offset = text === undefined ? undefined : expectedOffsetOf(text)
  if (text === undefined || offset !== undefined) return offset
  const form = "the offset of the key's last record, or -1 for none"
  throw new HttpError(400, `${name} must be ${form}, not ${shown(text)}`)
}

/** Adds the expected-offset header to the first record of each key. Throws `HttpError`. */
export function* addExpectedOffset(
  offset: number,
  records: readonly BodyRecord[],
  placeOf: (index: number) => string,
): Steps<readonly BodyRecord[]> {
  const header = expectedOffsetHeader(offset)
  const seen = new Set<string>()
  const all: BodyRecord[] = []
  for (const [index, record] of records.entries()) {
    const key = keyOf(record)
    if (key === undefined) {
      throw new HttpError(422, `${placeOf(index)} has no key, which an expected offset needs`)
    }
    // A record that was read from a topic may still have the header of its own append.
    const own = (record.headers ?? []).filter((each) => each.key !== header.key)
    all.push({ ...record, headers: seen.has(key) ? own : [...own, header] })
    seen.add(key)
    if (endsStep(index)) yield
  }
  return all
}
