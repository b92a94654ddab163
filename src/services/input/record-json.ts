import type { RecordToBuild } from '../../records/build.ts'
import { InputError, shown } from './input-error.ts'
import { bytesOfJson, elementsOf, membersOf } from './json-members.ts'

export interface RecordInPartition extends RecordToBuild {
  readonly partition?: number | undefined
  /** Whether it was read from a topic, so that its partition says where it was. */
  readonly isCopy?: boolean
}

const FIELDS = new Set([
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'keyBase64', 'value', 'valueBase64'],
  ...['valueType', 'headers', 'headerList'],
])

/** Reports whether valid JSON has just the fields that consumers and subscribers are given. */
export function isConsumedRecord(json: string): boolean {
  const names = [...(membersOf(json)?.keys() ?? [])]
  const always = ['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers']
  return always.every((name) => names.includes(name)) && names.every((name) => FIELDS.has(name))
}

type Members = ReadonlyMap<string, string>

/**
 * Reads valid JSON in the format of `ottla consume -o json` or of `eventJson`. Missing fields are
 * null or chosen automatically. Throws `InputError`, also for unknown fields: the object could be
 * meant as a value, and `asValue` says how to send it as one.
 */
export function recordOfJson(json: string, asValue: string): RecordInPartition {
  const members = membersOf(json) ?? refuse('is not a JSON object')
  for (const name of members.keys()) {
    if (!FIELDS.has(name)) refuse(`has the unknown field ${shown(name)}; ${asValue}`)
  }
  const partition = wholeIn(members, 'partition', 'is not a whole number')
  const timestampMs = wholeIn(members, 'timestamp', 'is not in milliseconds')
  return {
    key: bytesIn(members, 'key'),
    value: valueIn(members),
    headers: headersIn(members),
    partition,
    isCopy: members.has('offset'),
    ...(timestampMs === undefined ? {} : { timestampMs }),
  }
}

function refuse(reason: string): never {
  throw new InputError(reason)
}

function given(members: Members, name: string): string | undefined {
  const json = members.get(name)
  return json === 'null' ? undefined : json
}

function wholeIn(members: Members, name: string, fault: string): number | undefined {
  const text = given(members, name)
  if (text === undefined) return undefined
  return Number.isSafeInteger(Number(text)) ? Number(text) : refuse(`has a ${name} that ${fault}`)
}

/** With the type `json`, a string keeps its quotes, and null is four letters. */
function valueIn(members: Members): Buffer | null {
  const type = given(members, 'valueType')
  if (type === '"json"') return Buffer.from(members.get('value') ?? refuse('has no value'))
  if (type === undefined || /^"(text|binary|null)"$/.test(type)) return bytesIn(members, 'value')
  return refuse('has a valueType that is not json, text, binary or null')
}

function headersIn(members: Members): NonNullable<RecordToBuild['headers']> {
  const named =
    membersOf(given(members, 'headers') ?? '{}') ?? refuse('has headers that are not an object')
  const list = given(members, 'headerList')
  if (list === undefined) {
    return [...named].map(([key, value]) => ({ key, value: bytesOfJson(value) }))
  }
  const wrongList = () => refuse('has a headerList that is not a list of keys and values')
  return (elementsOf(list) ?? wrongList()).map((each) => {
    const header = membersOf(each) ?? wrongList()
    const key = bytesOfJson(header.get('key')) ?? wrongList()
    return { key: key.toString(), value: bytesIn(header, 'value') }
  })
}

/** Prefers the Base64 field, which exists for bytes that are not valid UTF-8. */
function bytesIn(members: Members, name: string): Buffer | null {
  const json = given(members, `${name}Base64`)
  if (json === undefined) return bytesOfJson(members.get(name))
  return bytesOfBase64(json) ?? refuse(`has a ${name}Base64 that is not Base64`)
}

/** Undefined unless the JSON is a string in Base64. Node would skip what is not. */
export function bytesOfBase64(json: string): Buffer | undefined {
  const text: unknown = JSON.parse(json)
  const isBase64 = typeof text === 'string' && /^[\w+/\s-]*(=\s*){0,2}$/.test(text)
  return isBase64 ? Buffer.from(text, 'base64') : undefined
}
