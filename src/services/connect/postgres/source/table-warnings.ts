import pg from 'pg'
import { groupBy } from '../../../../base/group-by.ts'
import type { NoticeKind } from '../../../notices/kinds.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { psql } from '../remedies.ts'
import { nameOf } from './catalog.ts'
import { excluding, fullIdentity, snapshotSteps, sqlStep, updateStep } from './remedies.ts'
import { captures, DELETES_STALE, type Settings } from './settings.ts'
import {
  firstOf,
  IDENTITY_ADVICE,
  type ListedTable,
  MAX_NAMES,
  type Publication,
  rootsOf,
  unpublishedOf,
  withPartitions,
} from './tables.ts'

type Parts = Pick<Notice, 'text' | 'remedy' | 'until'>

/** Returns one notice about these names, or none without any. */
function about(kind: NoticeKind, names: string[], partsOf: (subject: string) => Parts): Notice[] {
  const subject = firstOf(names)
  return names.length === 0 ? [] : [noticeOf(kind, { subject, ...partsOf(subject) })]
}

/** Returns the notices about tables whose changes are refused, not published or incomplete. */
export function warningsOf(
  all: readonly ListedTable[],
  publication: Publication,
  settings: Settings,
): Notice[] {
  const captured = all.filter((table) => captures(settings, table))
  const published = all.filter((table) => table.published !== null)
  const unpublished = new Set(unpublishedOf(captured, all))
  const followed = rootsOf(captured.filter((table) => table.published !== null))
  const { pubinsert: c, pubupdate: u, pubdelete: d } = publication
  const refusing = u || d ? withPartitions(published, all).filter((one) => !one.hasIdentity) : []
  const misnamed = captured.filter((table) => !unpublished.has(table) && !followed.has(table.root))
  const leftOut = Object.entries({ c, u, d }).filter(([, isPublished]) => !isPublished)
  const isMeant = leftOut.every(([operation]) => settings.skipped.has(operation))
  const generated = captured
    .filter((table) => table.published !== null && !table.isNarrowed)
    .flatMap((table) => table.unpublishedColumns.map((name) => `${nameOf(table)}.${name}`))
    .filter((name) => settings.columns.has(name))
  const setOption = (option: string) => [
    psql(settings.server.database, `${alterPublication(settings)} SET (${option})`),
    ...snapshotSteps(settings, `${DELETES_STALE}=true`),
  ]
  return [
    ...about('refused-writes', refusing.map(nameOf), (names) => ({
      text:
        `PostgreSQL refuses UPDATE and DELETE in ${names}, as published tables need a replica ` +
        `identity. ${IDENTITY_ADVICE}.`,
      remedy: [sqlStep(settings, refusing, fullIdentity)],
      until: 'each published table has a replica identity',
    })),
    ...noticesOfUnpublished([...unpublished], publication, settings),
    ...about('missing-changes', misnamed.map(nameOf), (names) => ({
      text:
        `The changes of ${names} are published under names that the filters leave out. Change ` +
        'publish_via_partition_root of the publication, or table.include.list.',
      remedy: setOption(`publish_via_partition_root = ${!publication.pubviaroot}`),
      until: 'the filters have the names under which the changes are published',
    })),
    ...about(
      isMeant ? 'advice' : 'missing-changes',
      leftOut.length > 0 ? [settings.publication] : [],
      (name) => ({
        text: `The publication ${name} leaves out inserts, updates or deletes.`,
        remedy: setOption(`publish = 'insert, update, delete, truncate'`),
        until: `the publication has them${isMeant ? '' : ', or skipped.operations names them'}`,
      }),
    ),
    ...about('missing-column', generated, (names) => ({
      text:
        `Changes lack the generated columns ${names}, so no copy can keep them. ` +
        'Put them into column.exclude.list, or in PostgreSQL 18 give the publication ' +
        'publish_generated_columns = stored.',
      remedy: [updateStep(settings, excluding(settings, generated))],
      until: 'the columns are excluded or published',
    })),
    ...noticesOfUnmatched(captured.map(nameOf), settings),
  ]
}

function alterPublication({ publication }: Settings): string {
  return `ALTER PUBLICATION ${pg.escapeIdentifier(publication)}`
}

/** A table outside the publication is left out on purpose, unless the config asks for it. */
function noticesOfUnpublished(
  unpublished: readonly ListedTable[],
  { puballtables }: Publication,
  settings: Settings,
): Notice[] {
  const { tables: filter, publicationMode, publication, signalTable, server } = settings
  const isAskedFor = (table: ListedTable) =>
    filter.included.length > 0 ||
    nameOf(table) === signalTable ||
    (publicationMode === 'filtered' && table.isLogged)
  const publish = (name: string, { isLogged, hasIdentity, isReadable }: ListedTable) =>
    [
      ...(isLogged ? [] : [`ALTER TABLE ${name} SET LOGGED`]),
      ...(hasIdentity ? [] : [fullIdentity(name)]),
      ...(isReadable ? [] : [`GRANT SELECT ON ${name} TO ${pg.escapeIdentifier(server.user)}`]),
      ...(puballtables ? [] : [`${alterPublication(settings)} ADD TABLE ONLY ${name}`]),
    ].join('; ')
  return [...groupBy(unpublished, isAskedFor)].flatMap(([isMissed, tables]) =>
    about(isMissed ? 'missing-changes' : 'advice', tables.map(nameOf), (names) => ({
      text: `The publication ${publication} lacks ${names}: no changes are sent.`,
      remedy: isMissed ? [sqlStep(settings, tables, publish), ...snapshotSteps(settings)] : [],
      until: 'the publication has the tables, or the filters leave them out',
    })),
  )
}

function noticesOfUnmatched(captured: readonly string[], settings: Settings): Notice[] {
  const { signalTable, tables } = settings
  const unmatched = tables.included.filter((one) => !captured.some((name) => one.matches(name)))
  const hasSignals = signalTable === undefined || captured.includes(signalTable)
  const until = 'there is such a table, or the config no longer names it'
  return [
    ...about('advice', hasSignals ? [] : [signalTable], (name) => ({
      text: `There is no table ${name} for signal.data.collection, as SCHEMA.TABLE.`,
      remedy: [updateStep(settings, 'signal.data.collection=SCHEMA.TABLE')],
      until,
    })),
    ...unmatched.slice(0, MAX_NAMES).map((pattern) => {
      const list = tables.included.map((one) => (one === pattern ? 'SCHEMA.TABLE' : one.text))
      return noticeOf('missing-changes', {
        subject: pattern.text,
        text: `No table matches ${pattern.text} of table.include.list, as SCHEMA.TABLE.`,
        remedy: snapshotSteps(settings, `table.include.list=${list}`),
        until,
      })
    }),
  ]
}
