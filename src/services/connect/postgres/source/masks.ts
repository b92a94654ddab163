/** The keys `column.mask.*` and `column.truncate.*`. */
import { createHash } from 'node:crypto'
import type { Value } from '../../data/schema.ts'
import { type Pattern, patternsOf } from './patterns.ts'
import { type ColumnType, plain } from './types/column-type.ts'

export type Mask = { readonly columns: readonly Pattern[] } & (
  | { readonly kind: 'asterisks' | 'truncate'; readonly length: number }
  | { readonly kind: 'hash'; hash(text: string): string }
)

export const MASK_KEY = /^column\.(mask|truncate)\./

const ALGORITHM = /^(MD5|SHA-?1|SHA3?-(224|256|384|512))$/i
/** Of several masks for a column, the one that hides most applies. */
const KINDS = ['asterisks', 'hash', 'truncate']

/** Parses a config key of a mask and its list of columns. Throws `SyntaxError`. */
export function maskOf(key: string, list: string | undefined): Mask {
  const columns = patternsOf(list)
  const [, asterisks, kept] =
    /^column\.(?:mask\.with\.(\d{1,4})|truncate\.to\.(\d{1,9}))\.chars$/.exec(key) ?? []
  if (asterisks !== undefined) return { kind: 'asterisks', length: Number(asterisks), columns }
  if (kept !== undefined) return { kind: 'truncate', length: Number(kept), columns }
  const [, v2, name = '', salt = ''] =
    /^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$/s.exec(key) ?? []
  if (!ALGORITHM.test(name)) {
    throw new SyntaxError(
      'must be named like column.mask.with.8.chars (up to 9999), column.truncate.to.8.chars or ' +
        'column.mask.hash.v2.SHA-256.with.salt.SALT, with MD5 or a hash of SHA-1, SHA-2 or SHA-3',
    )
  }
  const algorithm = name.toLowerCase().replace('sha-', 'sha')
  const hash = (text: string) =>
    createHash(algorithm)
      .update(salt)
      .update(v2 ? text : serialized(text))
      .digest('hex')
  return { kind: 'hash', hash, columns }
}

/** Returns the mask for a column that has these names, as `schema.table.column`. */
export function maskFor(masks: readonly Mask[], names: readonly string[]): Mask | undefined {
  return masks
    .filter(({ columns }) => columns.some((one) => names.some((name) => one.matches(name))))
    .sort((one, other) => KINDS.indexOf(one.kind) - KINDS.indexOf(other.kind))[0]
}

/**
 * Returns the type with a mask on every value, or undefined if it has no text. `maxLength` is the
 * column's length, to which Debezium cuts a hash.
 */
export function maskType(type: ColumnType, mask: Mask, maxLength: number): ColumnType | undefined {
  const { schema, read, zero, unchanged = null } = type
  const through = (apply: (value: Value) => Value) => ({
    read: (text: string) => apply(read(text)),
    zero: apply(zero),
    unchanged: apply(unchanged),
  })
  if (mask.kind === 'truncate') {
    const { length } = mask
    if (schema.type !== 'string' && (schema.type !== 'bytes' || schema.name)) return undefined
    if (maxLength <= length) return type
    const parameters = { ...schema.parameters, truncateLength: `${length}` }
    // Java writes half of a surrogate pair as a question mark.
    const cut = (value: Value) =>
      Buffer.isBuffer(value)
        ? value.subarray(0, length)
        : `${value}`.slice(0, length).replace(/[\ud800-\udbff]$/, '?')
    return { schema: { ...schema, parameters }, ...through(cut) }
  }
  if (schema.type !== 'string') return undefined
  // The schema is a plain string, since a masked value is no valid JSON, UUID or enum label.
  const text = { ...plain('string'), parameters: { masked: 'true' } }
  if (mask.kind === 'hash') {
    return { schema: text, ...through((value) => mask.hash(`${value}`).slice(0, maxLength)) }
  }
  const asterisks = '*'.repeat(mask.length)
  return { schema: text, forNull: asterisks, ...through(() => asterisks) }
}

/** Returns a string in Java's serialization, whose UTF-8 has each surrogate on its own. */
function serialized(text: string): Buffer {
  const parts = text.split(/([\ud800-\udfff])/).map((part, at) => {
    if (at % 2 === 0) return Buffer.from(part)
    const unit = part.charCodeAt(0)
    return Buffer.from([0xed, 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f)])
  })
  const bytes = Buffer.concat(parts)
  const length = bytes.length.toString(16)
  const head = length.length <= 4 ? `74${length.padStart(4, '0')}` : `7c${length.padStart(16, '0')}`
  return Buffer.concat([Buffer.from(`aced0005${head}`, 'hex'), bytes])
}
