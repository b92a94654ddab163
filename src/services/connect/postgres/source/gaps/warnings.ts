import { groupBy } from '../../../../../base/group-by.ts'
import { nameOf } from '../catalog.ts'
import type { Settings } from '../settings.ts'
import { firstOf } from '../tables.ts'
import { type Feed, type GapKind, kindOf } from './feed.ts'
import { isCopied } from './routes.ts'

const MAX_NAMES = 10
const ANEW = 'empty the copies, and take a new snapshot.'

const TEXTS: Readonly<Record<GapKind, (names: string, settings: Settings) => string>> = {
  added: (names) =>
    `No snapshot has sent the rows that ${names} had before the capture began. Take a snapshot.`,
  interrupted: (names, { publication }) =>
    `Changes of ${names} may be missing, as the publication ${publication} or the filters have ` +
    'changed, or have left them out for a time. Empty the copies, and take a new snapshot.',
  attached: (names) =>
    `No event has sent the rows that came with the attached partition ${names}. Take a new snapshot.`,
  removed: (names) =>
    `Copies still have the rows of the partition ${names}, which was detached, dropped or ` +
    'truncated. Delete those rows there, and take a new snapshot.',
  emptied: (names) =>
    `No event tells that ${names} was unlogged for a time, or was truncated as a whole or ` +
    'partition by partition. Empty the copies, and take a new snapshot.',
  renamed: (names) =>
    `A value of an enum was renamed, and older events have its former name in ${names}. Take a ` +
    'new snapshot. If the column is part of the key, empty the copies first.',
  keyless: (names) =>
    `The events of ${names} have no key, so copies cannot follow updates and deletes. Add a ` +
    `primary key or set message.key.columns, ${ANEW}`,
  ambiguous: (names) =>
    `Copies of ${names} can lose rows, as a key that is deferrable, partial or nullable lets two ` +
    `rows share it. Add a plain primary key or set message.key.columns, ${ANEW}`,
  identity: (names) =>
    `Deletes and changes of the key in ${names} miss their rows, as the replica identity lacks ` +
    `columns of the key. Set REPLICA IDENTITY FULL, also on partitions, ${ANEW}`,
  shared: (names) =>
    `Compaction keeps only one row of ${names} for each key, and message.key.columns is not ` +
    'unique there. Add the primary key to it, delete the topic, and take a new snapshot.',
  unchanged: (names) =>
    `Updates have left out large values of ${names}, and compaction removes the older events that ` +
    'have them. Set REPLICA IDENTITY FULL, and take a new snapshot.',
  truncated: (names) =>
    `Compaction removes a truncate of ${names} that was sent without a key, but not the rows ` +
    'before it. Delete the topic, and take a new snapshot.',
}

const OF_COMPACTION = ['shared', 'unchanged', 'truncated']

/** Returns one warning for each kind of gap, when all changes before `sentLsn` are sent. */
export function warningsOfGaps(
  settings: Settings,
  feeds: Iterable<Feed>,
  sentLsn: number,
  isCompacted: (feed: Feed) => boolean,
): string[] {
  const isShown = (feed: Feed, kind: string) => {
    if (feed.sentAs !== feed.oid) return kind === 'removed' && isCopied(settings, feed)
    // The log may still bring the truncate.
    if (kind === 'emptied') return feed.filesLsn <= sentLsn
    return !OF_COMPACTION.includes(kind) || isCompacted(feed)
  }
  const all = [...feeds].flatMap((feed) =>
    feed.gaps.flatMap((gap) => {
      const kind = kindOf(gap)
      const part = gap.slice(kind.length + 1)
      const isColumn = kind === 'renamed' || kind === 'unchanged'
      const whole = isColumn ? `${nameOf(feed)}.${part}` : `${part} of ${nameOf(feed)}`
      const name = part === '' ? nameOf(feed) : whole
      return isShown(feed, kind) ? { kind, name } : []
    }),
  )
  const byKind = groupBy(all, ({ kind }) => kind)
  return Object.entries(TEXTS).flatMap(([kind, text]) => {
    const names = byKind.get(kind)?.map(({ name }) => name)
    return names ? text(firstOf(names.sort(), MAX_NAMES), settings) : []
  })
}
