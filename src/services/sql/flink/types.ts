import { type ColumnType, typeNamed } from '../script/column-type.ts'
import { flinkName } from './printing.ts'

/** The type of a value. It is undefined for NULL, for intervals, and where it is not known. */
export type Type = ColumnType | undefined

export const BOOLEAN = typeNamed('BOOLEAN')
export const INT = typeNamed('INT')
export const BIGINT = typeNamed('BIGINT')
export const DOUBLE = typeNamed('DOUBLE')
export const STRING = typeNamed('STRING')
export const DATE = typeNamed('DATE')
export const TIMESTAMP = typeNamed('TIMESTAMP(3)')
export const TIMESTAMP_LTZ = typeNamed('TIMESTAMP_LTZ(3)')
/** Stands for a DECIMAL of unknown precision, so it is never written into a script. */
export const SOME_DECIMAL: ColumnType = { kind: 'decimal', sql: 'DECIMAL' }
/** Stands for a DECIMAL that comes from a division. Ottla declares a DOUBLE for it. */
export const QUOTIENT: ColumnType = { ...SOME_DECIMAL }

const NAMES: Readonly<Record<string, string>> = { VARCHAR: 'STRING', BLOB: 'BYTES', INTEGER: 'INT' }

/** Returns a type in Flink's SQL. Texts get no length, since Flink would cut them to it. */
export function flinkType(type: ColumnType): string {
  switch (type.kind) {
    case 'timestamp':
      return `${type.hasZone ? 'TIMESTAMP_LTZ' : 'TIMESTAMP'}(${type.precision})`
    case 'array':
      return `ARRAY<${flinkType(type.element)}>`
    case 'map':
      return `MAP<${flinkType(type.key)}, ${flinkType(type.value)}>`
    case 'row': {
      const fields = type.fields.map((field) => `${flinkName(field.name)} ${flinkType(field.type)}`)
      return `ROW<${fields.join(', ')}>`
    }
    default:
      return NAMES[type.sql] ?? type.sql
  }
}

/** Returns the type of a column that takes such values, and writes them as Ottla does. */
export function declarable(type: Type, isInUtc: boolean): Type {
  if (type?.kind === 'timestamp' && isInUtc) return { ...type, hasZone: false }
  if (type === QUOTIENT) return DOUBLE
  return type === SOME_DECIMAL ? typeNamed('DECIMAL(38, 18)') : type
}

export function hasZone(type: Type): boolean {
  return type?.kind === 'timestamp' && type.hasZone
}

export function isFraction(type: Type): boolean {
  return type?.kind === 'decimal' || type?.kind === 'float'
}

export function hasTimestamp(type: ColumnType): boolean {
  if (type.kind === 'array') return hasTimestamp(type.element)
  if (type.kind === 'map') return hasTimestamp(type.value)
  if (type.kind === 'row') return type.fields.some((field) => hasTimestamp(field.type))
  return type.kind === 'timestamp'
}

/** The type of a sum of such values, or of a choice among them. */
export function commonType(types: readonly Type[]): Type {
  if (types.some((type) => type?.kind === 'float')) return DOUBLE
  if (types.includes(QUOTIENT)) return QUOTIENT
  if (types.some((type) => type?.kind === 'decimal')) return SOME_DECIMAL
  if (types.some((type) => type?.sql === 'BIGINT')) return BIGINT
  return types.find((type) => type !== undefined && type.kind !== 'string') ?? types.find(Boolean)
}
