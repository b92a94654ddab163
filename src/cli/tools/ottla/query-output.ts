import { dateAt } from '../../../env/node/date-at.ts'
import type { QueryData } from '../../../services/sql/data.ts'
import { noticesText } from './notices-output.ts'
import { facts, type Output, table } from './output.ts'
import { ownerText } from './owner-text.ts'

const UNASSIGNED = 'unassigned: no node with the SQL service and DuckDB has taken it'
/** The end of the year 9999. */
const LATEST_MS = 253_402_300_799_999

export function listOutput(all: readonly QueryData[]): Output {
  const rows = all.map(({ name, state, problem, node, watermark, lag, counts }) => [
    ...[name, problem === null ? state : 'held up', node, timeText(watermark), lag],
    ...[counts.read, counts.written, counts.late, counts.unreadable],
  ])
  const columns = 'name state node watermark lag read written late unreadable'.split(' ')
  return { json: all, text: table(columns, rows, 'no queries').text }
}

export function descriptionOutput(query: QueryData): Output {
  const { state, node, pid, heldBy, counts, lastError, problem, lastUnreadable } = query
  const held = heldBy === null ? '' : `, held back by the silent partition ${heldBy}`
  const { text } = facts(query.name, [
    ['state', state === 'unassigned' ? UNASSIGNED : state],
    ...(problem === null ? [] : [['held up', problem] as const]),
    ...(query.warning && !query.notices?.length ? [['warning', query.warning] as const] : []),
    ['node', pid === null ? node : `${node}, process ${pid}`],
    ['watermark', (timeText(query.watermark) ?? 'none') + held],
    ['lag', query.lag],
    ['read', `${counts.read} from ${query.reads.join(', ')}`],
    ['written', `${counts.written} to ${query.writes.join(', ')}`],
    ['late', counts.late],
    ['unreadable', counts.unreadable + (lastUnreadable ? `; the last: ${lastUnreadable}` : '')],
    ['restarts', query.restarts],
    [
      'last error',
      lastError && `${timeText(lastError.time)} ${lastError.message.replace(/\s+/g, ' ')}`,
    ],
    ['created', timeText(query.createdAt)],
    ['owner', ownerText({ owner: query.creator })],
  ])
  const lines = query.sql.replaceAll('\t', '  ').split('\n')
  return {
    json: query,
    text: (style) =>
      `${text(style)}${noticesText(query.notices)(style)}\n${lines.map((line) => `${style.shown(line)}\n`).join('')}`,
  }
}

function timeText(ms: number | null): string | null {
  if (ms === null) return null
  return Math.abs(ms) > LATEST_MS ? String(ms) : dateAt(ms).toISOString().replace(/\.\d+/, '')
}
