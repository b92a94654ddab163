/** The changes to a stopped connector's entries that take a snapshot, or accept past harm. */
import { isObject, type JsonObject } from '../../../base/json/json.ts'
import { HttpError } from '../../../http/http-error.ts'
import { shortenText } from '../plugins/values.ts'
import {
  notYet,
  tableNameOf,
  withoutHarm,
  withSnapshot,
} from '../postgres/source/stored-changes.ts'
import type { Entries, OffsetTopicEntry } from './entries.ts'

/** Without names, the snapshot has all tables. */
export function snapshotChanges(
  entries: Entries,
  names: readonly string[],
  prefix?: string,
): OffsetTopicEntry[] {
  // A former topic.prefix has an offset of its own. A prefix from a variable is unknown here.
  const own = entries.all('offset').filter(({ id }) => id['server'] === prefix)
  const offsets = own.length > 0 ? own : entries.all('offset')
  if (names.length > 0 && offsets.length === 0) throw notYet()
  const tables = names.length === 0 ? [] : named(entries.all('history'), names, 'table')
  return offsets.map((entry) => ({ ...entry, value: withSnapshot(entry.value, tables) }))
}

/** `names` are tables of a source, or topics. Without any, all past harm is accepted. */
export function acceptingChanges(entries: Entries, names: readonly string[]): OffsetTopicEntry[] {
  const all = (['history', 'table', 'partitions', 'topic'] as const).flatMap((kind) =>
    entries.all(kind),
  )
  const chosen = names.length === 0 ? all : named(all, names, 'table or topic')
  const history = withoutHarm(chosen.filter(({ kind }) => kind === 'history'))
  const others = (topics: JsonObject) =>
    Object.entries(topics).filter(([topic]) => names.length > 0 && !names.includes(topic))
  return [
    ...history.map((entry) => ({ kind: 'history' as const, ...entry })),
    ...chosen.flatMap(({ kind, id }) =>
      kind === 'table' || kind === 'partitions' ? { kind, id, value: null } : [],
    ),
    // This state of the lake sink lists the topics whose files lack values.
    ...entries
      .all('state')
      .flatMap(({ kind, id, value }) =>
        `${id['topic']}`.endsWith('//unchanged') && isObject(value['topics'])
          ? { kind, id, value: { ...value, topics: Object.fromEntries(others(value['topics'])) } }
          : [],
      ),
  ]
}

/** Returns the entries about these tables or topics. Throws `HttpError` for an unknown name. */
function named(all: readonly OffsetTopicEntry[], names: readonly string[], noun: string) {
  const nameOf = (entry: OffsetTopicEntry) => entry.id['topic'] ?? tableNameOf(entry)
  const [known, wanted] = [new Set(all.map(nameOf)), new Set<unknown>(names)]
  const unknown = names.find((name) => !known.has(name))
  if (unknown === undefined) return all.filter((entry) => wanted.has(nameOf(entry)))
  const hint = 'A table is named like public.orders, and a new one is known within half a minute'
  throw new HttpError(400, `The connector knows no ${noun} ${shortenText(unknown)}. ${hint}`)
}
