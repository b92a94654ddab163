import { BrokerConfig } from './broker-config.ts'
import type { BrokerKeyRow, KeyRow, Value } from './keys/row.ts'
import {
  brokerKeyRows,
  clientMetricsDefaults,
  clientMetricsKeyRows,
  groupKeyRows,
  topicKeyRows,
} from './keys.ts'
import { formatValue } from './value.ts'

/** A key as help pages and the reference show it. */
export interface KeyFacts {
  readonly name: string
  readonly type: string
  readonly default: string
  readonly valid: string
  /** Empty if the key is read only at the start. */
  readonly dynamic: string
  readonly effect: string
  /** Whether a broker key belongs to one node or to the whole cluster. */
  readonly scope?: BrokerKeyRow['scope'] | undefined
  readonly doc: string
}

const EFFECTS = { none: 'not implemented', moot: 'not applicable' } as const

export function brokerKeyFacts(): KeyFacts[] {
  return sortedFacts(brokerKeyRows, (_, row) => {
    const synonyms = row.synonyms?.map(({ key }) => key).join(', ')
    if (row.default === null && synonyms !== undefined) return `as ${synonyms}`
    return formatValue(row, row.default)
  }).map((facts) => ({ ...facts, scope: brokerKeyRows.get(facts.name)?.scope }))
}

export function topicKeyFacts(): KeyFacts[] {
  return overridingFacts(topicKeyRows, new BrokerConfig().topicConfig())
}

export function groupKeyFacts(): KeyFacts[] {
  return overridingFacts(groupKeyRows, new BrokerConfig().groupConfig())
}

export function clientMetricsKeyFacts(): KeyFacts[] {
  return overridingFacts(clientMetricsKeyRows, clientMetricsDefaults)
}

function overridingFacts(
  rows: ReadonlyMap<string, KeyRow>,
  defaults: Readonly<Record<string, Value>>,
): KeyFacts[] {
  return sortedFacts(rows, (name, row) => formatValue(row, defaults[name] ?? null)).map(
    (facts) => ({ ...facts, dynamic: 'yes' }),
  )
}

function sortedFacts(
  rows: ReadonlyMap<string, KeyRow>,
  defaultOf: (name: string, row: KeyRow) => string | null,
): KeyFacts[] {
  return [...rows]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, row]) => ({
      name,
      type: row.type,
      default: defaultOf(name, row) || 'none',
      valid: validValues(row),
      dynamic: row.dynamic === undefined ? '' : row.dynamic === 'broker' ? 'per broker' : 'yes',
      effect: row.effect === undefined ? '' : EFFECTS[row.effect],
      doc: row.doc,
    }))
}

function validValues({ values, min, max }: KeyRow): string {
  if (values !== undefined) return values.join(', ')
  if (min !== undefined && max !== undefined) return `${min} to ${max}`
  if (min !== undefined) return `>= ${min}`
  return max === undefined ? '' : `<= ${max}`
}
