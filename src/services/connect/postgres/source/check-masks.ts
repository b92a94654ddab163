import { nearestWord } from '../../../../base/nearest.ts'
import { ConnectError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { Catalog, nameOf, namesOfColumn } from './catalog.ts'
import type { Pattern } from './patterns.ts'
import { captures, type Settings, UNMATCHED } from './settings.ts'
import { Table, type TableContext } from './table.ts'
import type { ListedTable } from './tables.ts'

/**
 * Throws if a mask or an exclusion hides nothing, since a value cannot be taken back from a topic.
 * `gone` has the full names that columns had before they were dropped or renamed.
 * `ofTransforms` has the bare names of the columns that transforms hide.
 */
export async function checkMasks(
  connection: Connection,
  context: TableContext,
  all: readonly ListedTable[],
  gone: readonly string[],
  ofTransforms: readonly string[],
): Promise<void> {
  const { settings } = context
  const { schemas, tables, columns, masks } = settings
  if (schemas.excluded.length > 0) {
    const rows = await connection.query<{ nspname: string }>('select nspname from pg_namespace')
    const names = rows.map(({ nspname }) => nspname)
    requireMatches(settings, 'schema.exclude.list', schemas.excluded, 'schema', names)
  }
  requireMatches(settings, 'table.exclude.list', tables.excluded, 'SCHEMA.TABLE', all.map(nameOf))
  if (masks.length + columns.excluded.length + ofTransforms.length === 0) return
  const catalog = new Catalog(connection)
  const names: string[] = []
  const untruncated = new Set<string>()
  for (const listed of all.filter((table) => captures(settings, table))) {
    const { description, untruncatedIndexes } = new Table(await catalog.describe(listed), context)
    for (const [index, column] of description.columns.entries()) {
      for (const name of namesOfColumn(description, column)) {
        names.push(name)
        if (untruncatedIndexes.has(index)) untruncated.add(name)
      }
    }
  }
  const what = 'SCHEMA.TABLE.COLUMN of a captured table'
  requireMatches(settings, 'column.exclude.list', columns.excluded, what, names, gone)
  const bare = (name: string) => name.slice(name.lastIndexOf('.') + 1)
  for (const text of ofTransforms) {
    const field = { text, matches: (name: string) => name === text || name.endsWith(`.${text}`) }
    requireMatches(settings, 'a transform', [field], 'captured column', names.map(bare), [
      ...names,
      ...gone,
    ])
  }
  for (const { kind, columns: patterns } of masks) {
    // The key of a hash has its salt, which no message may show.
    const key = kind === 'truncate' ? 'column.truncate' : 'column.mask'
    requireMatches(settings, key, patterns, what, names, gone)
    for (const pattern of kind === 'truncate' ? patterns : []) {
      const matching = names.filter((name) => pattern.matches(name))
      if (matching.length === 0 || matching.some((name) => !untruncated.has(name))) continue
      throw new ConnectError(
        `${pattern.text} in ${key} hides nothing, as ${matching[0]} has neither text nor bytes. ` +
          'Take it out, or put it into column.exclude.list.',
      )
    }
  }
}

function requireMatches(
  { unmatched }: Settings,
  key: string,
  patterns: readonly Pick<Pattern, 'text' | 'matches'>[],
  what: string,
  names: readonly string[],
  gone: readonly string[] = [],
): void {
  for (const pattern of patterns) {
    const { text } = pattern
    const matches = (name: string) => pattern.matches(name)
    if (unmatched.includes(text) || names.some(matches) || gone.some(matches)) continue
    const nearest =
      names.find((name) => matches(name.slice(name.indexOf('.') + 1))) ?? nearestName(text, names)
    const advice = nearest === undefined ? 'Correct it or take it out.' : `Did you mean ${nearest}?`
    throw new ConnectError(
      `${text} in ${key} hides nothing, as it matches no ${what}. ${advice} If it is for a name ` +
        `that is yet to come, set ${UNMATCHED}=${[...unmatched, text].join()}`,
    )
  }
}

/** Compares whole names first, and then those without their first parts. */
function nearestName(pattern: string, names: readonly string[]): string | undefined {
  const plain = pattern.replaceAll(/[\\"[\]]/g, '').toLowerCase()
  for (let count = plain.split('.').length; count > 0; count--) {
    const tailOf = (name: string) => name.toLowerCase().split('.').slice(-count).join('.')
    const byTail = new Map(names.map((name) => [tailOf(name), name]))
    const tail = tailOf(plain)
    const nearest = byTail.get(tail) ?? byTail.get(nearestWord(tail, byTail.keys()) ?? tail)
    if (nearest !== undefined) return nearest
  }
  return undefined
}
