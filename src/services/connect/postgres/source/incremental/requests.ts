import { SNAPSHOT } from '../../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../../notices/notice.ts'
import { shortenText } from '../../../plugins/values.ts'
import type { Connection } from '../../connection.ts'
import { nameOf } from '../catalog.ts'
import type { Incremental, RequestedTable } from '../offset.ts'
import { UNTIL_RESTART } from '../remedies.ts'
import { captures, type Settings } from '../settings.ts'
import type { Row, TableContext } from '../table.ts'
import { type ListedTable, listTables } from '../tables.ts'
import { type Selection, selectionOf } from './signals.ts'

/** The limit for the JSON of the waiting tables, which every offset repeats. */
const MAX_WAITING_LENGTH = 65_536

/** Returns what is to be read after a signal. One that cannot be followed gives a warning. */
export async function afterSignal(
  state: Incremental,
  [id, type, data]: Row,
  connection: Connection,
  { settings, warn }: TableContext,
): Promise<Incremental> {
  const { tables } = state
  if (type === 'pause-snapshot') return tables.length === 0 ? state : { tables, paused: true }
  if (type === 'resume-snapshot') return { tables }
  // A Debezium on the same database writes these signals as its watermarks.
  if (type?.startsWith('snapshot-window-')) return state
  try {
    if (type !== 'execute-snapshot' && type !== 'stop-snapshot') {
      throw new SyntaxError(`its type ${JSON.stringify(type)} is not supported`)
    }
    const selection = selectionOf(data || '{}')
    const all = (await listTables(connection, settings)).filter(
      (table) =>
        table.published !== null &&
        captures(settings, table) &&
        nameOf(table) !== settings.signalTable,
    )
    const chosen = chosenOf(selection, all)
    if (type === 'stop-snapshot') {
      const stopped = new Set(chosen.map(({ table }) => table))
      const left = tables.filter(({ table }) => stopped.size > 0 && !stopped.has(table))
      return left.length === 0 ? { tables: [] } : { ...state, tables: left }
    }
    if (chosen.length === 0) throw new SyntaxError('it has no data-collections')
    const more = [...tables, ...chosen]
    if (JSON.stringify(more).length <= MAX_WAITING_LENGTH) return { ...state, tables: more }
    throw new SyntaxError('too many tables wait for their snapshots')
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    const name = JSON.stringify(shortenText(`${id}`))
    const text = `The signal ${name} is ignored: ${shortenText(error.message)}.`
    warn(noticeOfSignal(settings, `${settings.signalTable}`, text))
    return state
  }
}

/** Returns the notice of a failed signal. Except with no_data, missing rows have their own. */
export function noticeOfSignal(settings: Settings, subject: string, text: string): Notice {
  const kind = settings.snapshotMode === 'no_data' ? 'missing-rows' : 'advice'
  return noticeOf(kind, { subject, text, choices: [SNAPSHOT], until: UNTIL_RESTART })
}

function chosenOf(
  { tables, conditions }: Selection,
  all: readonly ListedTable[],
): RequestedTable[] {
  for (const pattern of [...tables, ...conditions.map(({ table }) => table)]) {
    if (all.some((table) => pattern.matches(nameOf(table)))) continue
    throw new SyntaxError(`${JSON.stringify(pattern.text)} matches no table whose changes are sent`)
  }
  const chosen = tables.flatMap((pattern) => all.filter((table) => pattern.matches(nameOf(table))))
  return [...new Set(chosen)].map((listed) => {
    const filter = conditions.find(({ table }) => table.matches(nameOf(listed)))?.filter
    return { table: listed.oid, ...(filter && { filter }) }
  })
}
