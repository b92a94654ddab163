// Reads the header in which the Postgres source lists the fields whose values are only stand-ins.
import {
  type ExactJson,
  type ExactObject,
  exactText,
  isExactObject,
  isList,
} from '../../../base/json/exact-json.ts'
import { isObject, parsedJson } from '../../../base/json/json.ts'
import type { RecordHeader } from '../../../records/record-cursor.ts'
import { exactJsonOf } from './connect-envelope.ts'

export const COLUMNS_HEADER = '__ottla.columns'

const LISTS = [
  'null',
  'unchanged',
  'unconverted',
  'snapshotOnly',
  'beforeNull',
  'beforeOnly',
] as const

/** The lists of field names in that header. The guide to the Postgres source explains each. */
export type SourceColumns = { readonly [List in (typeof LISTS)[number]]?: ReadonlySet<unknown> }

export function sourceColumnsOf(headers: readonly RecordHeader[]): SourceColumns | undefined {
  const value = headers.findLast(({ key }) => key === COLUMNS_HEADER)?.value
  const json = value ? parsedJson(value.toString()) : undefined
  if (!isObject(json)) return undefined
  const lists = LISTS.flatMap((list) => {
    const names = json[list]
    return Array.isArray(names) ? [[list, new Set(names)] as const] : []
  })
  return lists.length > 0 ? Object.fromEntries(lists) : undefined
}

/** Returns the values that added columns have in older rows, as JsonConverter writes them. */
export function initialValuesOf(headers: readonly RecordHeader[]): ExactObject | undefined {
  const value = headers.findLast(({ key }) => key === COLUMNS_HEADER)?.value
  const json = value?.includes('"initial"') ? exactJsonOf(value.toString()) : undefined
  return isExactObject(json) && isExactObject(json['initial']) ? json['initial'] : undefined
}

const PLACEHOLDER = Buffer.from('__debezium_unavailable_value')
const AS_MAP = `{"${PLACEHOLDER}":"${PLACEHOLDER}"}`
const AS_TEXTS = [
  ...(['utf8', 'base64', 'hex'] as const).map((form) => PLACEHOLDER.toString(form)),
  AS_MAP,
  // The UUID that Java derives from it.
  'b68a35a7-17ad-35b3-af2a-ae46edb4545a',
]

/** Whether this is what Debezium sends by default for an unchanged TOAST value, in any type. */
export function isPlaceholder(json: ExactJson | undefined): boolean {
  if (typeof json === 'string') return AS_TEXTS.includes(json)
  if (isExactObject(json)) return Object.hasOwn(json, PLACEHOLDER.toString())
  if (!isList(json)) return false
  if (json.length !== PLACEHOLDER.length) return json.length === 1 && isPlaceholder(json[0])
  return json.every((item, index) => Number(exactText(item)) === PLACEHOLDER[index])
}
