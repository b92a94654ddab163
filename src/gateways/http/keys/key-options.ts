import { didYouMean } from '../../../base/nearest.ts'
import type { KeySelection } from '../../../client/keys.ts'
import { HttpError } from '../../../http/http-error.ts'
import { InputError, shown } from '../../../services/input/input-error.ts'
import { KEY_ENCODINGS, keyBytesOf } from '../../../services/input/key-encodings.ts'
import { isSet, type SchemaChoice, schemaChoiceOf } from '../native/record-options.ts'
import { refuse, timeIn, wholeNumber } from '../parameters.ts'

export const LIMIT = { default: 100, min: 1, max: 10_000 }
const OFFSET = { min: 0, max: Number.MAX_SAFE_INTEGER }
export const ORDERS = ['oldest', 'newest'] as const

/** The options of the query, with their descriptions. */
export const OPTIONS = {
  key: 'The key, if it is not in the path. A path cannot have the empty key, `.` and `..`.',
  'key-encoding': 'How the key is written. Default: text, with any byte as `%XX` in a path.',
  'key-schema': 'Encode the key with the latest schema of this subject.',
  'key-message': 'The Protobuf message of the key. Default: the first.',
  'as-of': 'Omit records with a later timestamp: milliseconds since 1970, or `2026-12-24T18:00Z`.',
  history: 'Return a page of all records of the key, with its tombstones.',
  order: 'With `history`: which records come first. Default: oldest.',
  from: 'With `history`: only records at or above this offset.',
  before: 'With `history`: only records below this offset.',
  limit: `With \`history\`: the records of a page, which also ends at 1 MiB. Default: ${LIMIT.default}.`,
} as const
const OF_HISTORY = ['order', 'from', 'before', 'limit']

export interface KeyOptions {
  readonly key: Buffer
  readonly keySchema: SchemaChoice | undefined
  readonly isHistory: boolean
  readonly selection: KeySelection
}

/** Parses a key request. `inPath` is the key in the path, still percent-encoded. */
export function keyOptionsOf(inPath: string | undefined, query: URLSearchParams): KeyOptions {
  for (const name of new Set(query.keys())) {
    if (query.getAll(name).length > 1) refuse(name, 'is given twice')
    if (Object.hasOwn(OPTIONS, name)) continue
    const known = Object.keys(OPTIONS)
    const advice = didYouMean(name.slice(0, 40), known, `; there are ${known.join(', ')}`)
    throw new HttpError(400, `there is no option ${shown(name)}${advice}`)
  }
  const isHistory = isSet(query, 'history')
  const stray = isHistory ? undefined : OF_HISTORY.find((name) => query.has(name))
  if (stray !== undefined) refuse(stray, 'needs the option history')
  const whole = (name: string, range: typeof OFFSET) => {
    const text = query.get(name)
    return text === null ? undefined : wholeNumber(name, /^\d+$/.test(text) && Number(text), range)
  }
  const asOf = query.get('as-of')
  const forms = 'is milliseconds since 1970, or a time such as 2026-12-24T18:00Z'
  return {
    key: keyIn(inPath, query),
    keySchema: schemaChoiceOf(query, 'key-'),
    isHistory,
    selection: {
      asOfMs: asOf === null ? undefined : (timeIn(asOf) ?? refuse('as-of', forms)),
      fromOffset: whole('from', OFFSET),
      beforeOffset: whole('before', OFFSET),
      oldestFirst: isHistory && choiceOf(query, 'order', ORDERS) === 'oldest',
      maxRecords: isHistory ? (whole('limit', LIMIT) ?? LIMIT.default) : 1,
    },
  }
}

/** Returns an option that must be one of `words`. The first word is the default. */
function choiceOf<Word extends string>(
  query: URLSearchParams,
  name: string,
  words: readonly Word[],
): Word {
  const given = query.get(name) ?? words[0]
  return words.find((each) => each === given) ?? refuse(name, `is one of ${words.join(', ')}`)
}

function keyIn(inPath: string | undefined, query: URLSearchParams): Buffer {
  const inQuery = query.get('key') ?? undefined
  if (inPath !== undefined && inQuery !== undefined) refuse('key', 'is in the path already')
  // Invalid bytes have become U+FFFD, which would make different keys the same.
  if (inQuery?.includes('\ufffd')) refuse('key', 'is not valid UTF-8; use key-encoding=base64')
  const missing = 'is missing: write keys/KEY or keys?key=KEY'
  const bytes =
    inPath === undefined ? Buffer.from(inQuery ?? refuse('key', missing)) : percentDecoded(inPath)
  const encoding = choiceOf(query, 'key-encoding', KEY_ENCODINGS)
  if (encoding === 'text') return bytes
  try {
    // A `+` that was not encoded arrives as a space.
    return keyBytesOf(bytes.toString().replaceAll(' ', '+'), encoding)
  } catch (error) {
    throw error instanceof InputError ? new HttpError(400, error.message) : error
  }
}

/** Decodes percent escapes. Unlike `decodeURIComponent`, it accepts bytes that are not UTF-8. */
function percentDecoded(text: string): Buffer {
  if (/%(?![\da-f]{2})/i.test(text)) refuse('key', 'has a percent sign, which is written %25')
  const byte = (_: string, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))
  return Buffer.from(text.replace(/%(..)/g, byte), 'latin1')
}
