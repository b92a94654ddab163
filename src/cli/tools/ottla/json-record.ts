import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { RecordToBuild } from '../../../records/build.ts'
import { bytesOfJson, elementsOf, membersOf } from '../input/json-members.ts'
import { shown } from '../input/text.ts'
import { ToolFailure } from '../tool-failure.ts'

export interface RecordInPartition extends RecordToBuild {
  readonly partition?: number | undefined
  /** Whether it was read from a topic, so that its partition says where it was. */
  readonly isCopy?: boolean
}

/**
 * Formats a record as JSON. Bytes that are not valid UTF-8 are added in Base64. `headers` is an
 * object, convenient for people and jq. If it cannot represent all headers in their order,
 * `headerList` is added.
 */
export function recordToJson(record: ReceivedRecord): string {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const texts = headers.map((header) => inJson('value', header.value))
  const named = Object.fromEntries(headers.map((header, at) => [header.key, texts[at]?.['value']]))
  const names = Object.keys(named)
  const isWhole = headers.every(
    (header, at) => header.key === names[at] && texts[at]?.['valueBase64'] === undefined,
  )
  return JSON.stringify({
    topic,
    partition,
    offset,
    timestamp: timestampMs,
    ...inJson('key', key),
    ...inJson('value', value),
    headers: named,
    ...(isWhole ? {} : { headerList: headers.map(({ key }, at) => ({ key, ...texts[at] })) }),
  })
}

/** Replaces invalid bytes when UTF-8 is decoded. */
const REPLACEMENT = '\ufffd'

function inJson(name: string, bytes: Buffer | null): Record<string, string | null> {
  const text = bytes?.toString('utf8') ?? null
  if (text?.includes(REPLACEMENT) !== true) return { [name]: text }
  return { [name]: text, [`${name}Base64`]: bytes?.toString('base64') ?? null }
}

const FIELDS = new Set([
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'keyBase64', 'value', 'valueBase64'],
  ...['headers', 'headerList'],
])

/** Reports whether valid JSON has just the fields that `recordToJson` writes. */
export function isConsumedRecord(json: string): boolean {
  const names = [...(membersOf(json)?.keys() ?? [])]
  const always = ['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers']
  return always.every((name) => names.includes(name)) && names.every((name) => FIELDS.has(name))
}

type Members = ReadonlyMap<string, string>

/**
 * Reads valid JSON in the format of `recordToJson`. Missing fields are null or chosen
 * automatically. Throws `ToolFailure`, also for unknown fields: the line could be meant as a value.
 */
export function recordFromJson(json: string, line: number): RecordInPartition {
  const refuse = (reason: string): never => {
    throw new ToolFailure(`line ${line} ${reason}`)
  }
  const members = membersOf(json) ?? refuse('is not a JSON object')
  const unknown = [...members.keys()].find((name) => !FIELDS.has(name))
  if (unknown !== undefined) {
    refuse(`has the unknown field ${shown(unknown)}; without --json, the line becomes the value`)
  }
  const whole = (name: string, fault: string): number | undefined => {
    const text = given(members, name)
    if (text === undefined) return undefined
    return Number.isSafeInteger(Number(text)) ? Number(text) : refuse(`has a ${name} that ${fault}`)
  }
  const partition = whole('partition', 'is not a whole number')
  const timestampMs = whole('timestamp', 'is not in milliseconds')
  const named =
    membersOf(given(members, 'headers') ?? '{}') ?? refuse('has headers that are not an object')
  const list = given(members, 'headerList')
  const wrongList = () => refuse('has a headerList that is not a list of keys and values')
  const listed = (each: string) => {
    const header = membersOf(each) ?? wrongList()
    const key = bytesOfJson(header.get('key'), line) ?? wrongList()
    return { key: key.toString(), value: bytesIn(header, 'value', line) }
  }
  return {
    key: bytesIn(members, 'key', line),
    value: bytesIn(members, 'value', line),
    headers:
      list === undefined
        ? [...named].map(([key, value]) => ({ key, value: bytesOfJson(value, line) }))
        : (elementsOf(list) ?? wrongList()).map(listed),
    partition,
    isCopy: members.has('offset'),
    ...(timestampMs === undefined ? {} : { timestampMs }),
  }
}

function given(members: Members, name: string): string | undefined {
  const json = members.get(name)
  return json === 'null' ? undefined : json
}

/** Prefers the Base64 field, which exists for bytes that are not valid UTF-8. */
function bytesIn(members: Members, name: string, line: number): Buffer | null {
  const json = given(members, `${name}Base64`)
  if (json === undefined) return bytesOfJson(members.get(name), line)
  const text: unknown = JSON.parse(json)
  // Node would skip what is not Base64.
  if (typeof text === 'string' && /^[\w+/\s-]*(=\s*){0,2}$/.test(text))
    return Buffer.from(text, 'base64')
  throw new ToolFailure(`line ${line} has a ${name}Base64 that is not Base64`)
}
