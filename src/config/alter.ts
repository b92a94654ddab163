import type { KeyRow } from './keys/row.ts'
import type { Refusal } from './topic-config.ts'
import { formatValue, splitList } from './value.ts'

/** The operation codes of IncrementalAlterConfigs. */
export const AlterOperation = { set: 0, delete: 1, append: 2, subtract: 3 } as const

export interface Alteration {
  readonly name: string
  /** A code of `AlterOperation`; others are refused. */
  readonly operation: number
  readonly value: string | null
}

export interface AlterRefusal extends Refusal {
  /** True if the request itself is invalid, whatever the resource's current configs are. */
  readonly isMalformed: boolean
}

export type Altered = { readonly configs: ReadonlyMap<string, string> } | AlterRefusal

/**
 * Applies alterations to the configuration of one resource and returns the resulting texts. Checks
 * only the rules of the operations; the caller validates names and values. Append and subtract need
 * a list, and start from its default if the resource has no value of its own.
 */
export function alterConfigs(
  current: ReadonlyMap<string, string>,
  alterations: readonly Alteration[],
  rows: ReadonlyMap<string, KeyRow>,
): Altered {
  const configs = new Map(current)
  const named = new Set<string>()
  for (const { name, operation, value } of alterations) {
    if (named.has(name)) return malformed(name, 'appears twice in the request')
    named.add(name)
    if (operation === AlterOperation.delete) {
      configs.delete(name)
      continue
    }
    if (value === null) return malformed(name, 'needs a value')
    const row = rows.get(name)
    const isList = operation === AlterOperation.append || operation === AlterOperation.subtract
    if (!isList && operation !== AlterOperation.set) {
      return malformed(name, `has the unknown operation ${operation}`)
    }
    if (isList && row?.type !== 'list') {
      return { key: name, reason: 'is not a list', isMalformed: false }
    }
    const before = configs.get(name) ?? (row && formatValue(row, row.default)) ?? ''
    configs.set(name, alteredText(operation, before, value))
  }
  return { configs }
}

function malformed(key: string, reason: string): AlterRefusal {
  return { key, reason, isMalformed: true }
}

function alteredText(operation: number, before: string, value: string): string {
  if (operation === AlterOperation.append) return appendToList(before, value)
  return operation === AlterOperation.subtract ? subtractFromList(before, value) : value
}

/** Adds the elements that the list does not contain yet. */
export function appendToList(list: string, added: string): string {
  return [...new Set([...splitList(list), ...splitList(added)])].join(',')
}

export function subtractFromList(list: string, removed: string): string {
  const gone = new Set(splitList(removed))
  return splitList(list)
    .filter((element) => !gone.has(element))
    .join(',')
}
