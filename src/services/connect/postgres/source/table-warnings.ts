import { nameOf } from './catalog.ts'
import { captures, type Settings } from './settings.ts'
import {
  firstOf,
  IDENTITY_ADVICE,
  type ListedTable,
  MAX_NAMES,
  namesOf,
  type Publication,
  rootsOf,
  unpublishedOf,
  withPartitions,
} from './tables.ts'

/** Returns the warnings about tables whose changes are refused, not published or incomplete. */
export function warningsOf(
  all: readonly ListedTable[],
  publication: Publication,
  settings: Settings,
): string[] {
  const captured = all.filter((table) => captures(settings, table))
  const published = all.filter((table) => table.published !== null)
  const unpublished = new Set(unpublishedOf(captured, all))
  const followed = rootsOf(captured.filter((table) => table.published !== null))
  const { pubinsert, pubupdate, pubdelete } = publication
  const { signalTable } = settings
  const about = (tables: readonly ListedTable[], text: (names: string) => string) =>
    tables.length === 0 ? [] : [text(namesOf(tables))]
  const unmatched = settings.tables.included.filter(
    (pattern) => !captured.some((table) => pattern.matches(nameOf(table))),
  )
  const generated = captured
    .filter((table) => table.published !== null && !table.isNarrowed)
    .flatMap((table) => table.unpublishedColumns.map((name) => `${nameOf(table)}.${name}`))
    .filter((name) => settings.columns.has(name))
  return [
    ...about(
      pubupdate || pubdelete ? withPartitions(published, all).filter((t) => !t.hasIdentity) : [],
      (names) =>
        `PostgreSQL refuses UPDATE and DELETE in ${names}, as published tables need a replica ` +
        `identity. ${IDENTITY_ADVICE}.`,
    ),
    ...about(
      [...unpublished],
      (names) => `The publication ${settings.publication} lacks ${names}: no changes are sent.`,
    ),
    ...about(
      captured.filter((table) => !unpublished.has(table) && !followed.has(table.root)),
      (names) =>
        `The changes of ${names} are published under names that the filters leave out. Change ` +
        'publish_via_partition_root of the publication, or table.include.list.',
    ),
    ...(pubinsert && pubupdate && pubdelete
      ? []
      : [`The publication ${settings.publication} leaves out inserts, updates or deletes.`]),
    ...(generated.length === 0
      ? []
      : [
          `Changes lack the generated columns ${firstOf(generated)}, so no copy can keep them. ` +
            'Put them into column.exclude.list, or in PostgreSQL 18 give the publication ' +
            'publish_generated_columns = stored.',
        ]),
    ...(signalTable === undefined || captured.some((table) => nameOf(table) === signalTable)
      ? []
      : [`There is no table ${signalTable} for signal.data.collection, as SCHEMA.TABLE.`]),
    ...unmatched
      .slice(0, MAX_NAMES)
      .map(({ text }) => `No table matches ${text} of table.include.list, as SCHEMA.TABLE.`),
  ]
}
