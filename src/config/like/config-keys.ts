// Which config keys a client can set and see under `ottla.like`.
import { ConfigSource } from '../broker-config.ts'
import { type ConfigEntry, TYPE_CODES } from '../describe.ts'
import { topicKeyRows } from '../keys.ts'
import type { Refusal } from '../topic-config.ts'
import { parseValue } from '../value.ts'
import type { KeyKind, RecordedKey, ReleaseFacts } from './facts.ts'

export interface ReleaseRefusal extends Refusal {
  /** What Kafka holds against the config, which decides its error code and its words. */
  readonly fault: 'unknown' | 'static' | 'value'
}

/** Returns why the release would not let a client set one of these configs. */
export function refusalOfRelease(
  release: ReleaseFacts,
  kind: KeyKind,
  configs: Iterable<readonly [key: string, value: string]>,
): ReleaseRefusal | undefined {
  for (const [key, value] of configs) {
    const recorded = release[kind].get(key)
    // Kafka stores unknown keys of brokers for its plugins.
    if (recorded === undefined && kind === 'broker') continue
    if (recorded === undefined) {
      return { key, fault: 'unknown', reason: `is not a ${kind} configuration` }
    }
    const [type, , { dynamic, hidden: _, ...bounds } = {}] = recorded
    if (kind === 'broker' && dynamic !== true) {
      return { key, fault: 'static', reason: 'cannot be changed while the broker runs' }
    }
    const parsed = parseValue({ type, default: null, doc: '', ...bounds }, value)
    if ('reason' in parsed) return { key, fault: 'value', reason: parsed.reason }
  }
  return undefined
}

/** Resources without configs of their own share one list, which responses encode only once. */
const adjusted = new WeakMap<readonly ConfigEntry[], readonly ConfigEntry[]>()

/**
 * Returns the entries with the keys of the release. A key that only Ottla has stays if it is set,
 * since it is in force.
 */
export function entriesOfRelease(
  release: ReleaseFacts | undefined,
  kind: KeyKind,
  entries: readonly ConfigEntry[],
): readonly ConfigEntry[] {
  if (release === undefined) return entries
  return adjusted.getOrInsertComputed(entries, () => {
    const own = new Map(entries.map((entry) => [entry.name, entry]))
    const listed = new Map([...release[kind]].filter(([, [, , rules]]) => !rules?.hidden))
    const recorded = [...listed].map(([name, key]) => {
      const entry = own.get(name) ?? defaultEntry(kind, name, key)
      const readOnly = entry.readOnly || (kind === 'broker' && key[2]?.dynamic !== true)
      return { ...entry, readOnly, typeCode: TYPE_CODES[key[0]] }
    })
    const set = entries.filter(
      ({ name, source }) => source !== ConfigSource.default && !listed.has(name),
    )
    return [...recorded, ...set].sort((left, right) => (left.name < right.name ? -1 : 1))
  })
}

function defaultEntry(kind: KeyKind, name: string, [type, value]: RecordedKey): ConfigEntry {
  const source = ConfigSource.default
  const synonym = (kind === 'topic' && topicKeyRows.get(name)?.brokerKey) || name
  return {
    name,
    value,
    source,
    synonyms: value === null ? [] : [{ name: synonym, value, source }],
    typeCode: TYPE_CODES[type],
    readOnly: false,
    sensitive: type === 'password',
    documentation: '',
  }
}
