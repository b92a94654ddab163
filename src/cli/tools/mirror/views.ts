import type { CopyStatus, MirrorDescription } from '#protocol'
import { countWithNoun } from '../../../base/plural.ts'
import { noticesIn } from '../../../services/notices/notice.ts'
import { secondsText } from '../moves/amounts.ts'
import { noticesText } from '../ottla/notices-output.ts'
import { facts, type Output, table } from '../ottla/output.ts'

const MAX_NAMES = 5

export function lagText({ lagRecords, lagMs }: Pick<CopyStatus, 'lagRecords' | 'lagMs'>): string {
  if (lagMs === null) return ''
  const records =
    lagRecords === null ? 'an unknown number of records' : countWithNoun(lagRecords, 'record')
  return `${records}, ${timeText(lagMs)}`
}

function timeText(ms: number | null): string {
  return ms === null ? '' : secondsText(ms / 1_000)
}

export function listView(mirrors: readonly MirrorDescription[]): Output {
  const { text } = table(
    ['name', 'source', 'state', 'topics', 'lag', 'behind'],
    mirrors.map(({ name, source, state, topics, lagRecords, lagMs }) => {
      return [name, source, state, topics.length, lagRecords, timeText(lagMs)]
    }),
    'no mirrors',
  )
  const json = mirrors.map(({ name, source, state, topics, lagRecords, lagMs }) => {
    return { name, source, state, topicCount: topics.length, lagRecords, lagMs }
  })
  return { text, json }
}

export function mirrorView(mirror: MirrorDescription, nowMs: number, byPartition = false): Output {
  const { name, state, source, sourceClusterId, patterns, excludedPatterns, syncedAtMs } = mirror
  const isRunning = state === 'copying' || state === 'failing'
  const counts = `${countWithNoun(mirror.groupCount, 'group')}, ${countWithNoun(mirror.aclCount, 'ACL')}`
  const ago = syncedAtMs === null ? '' : `${timeText(Math.max(0, nowMs - syncedAtMs))} ago`
  const missed = mirror.topics.reduce((sum, { missedRecords }) => sum + missedRecords, 0)
  const head = facts(`mirror ${name}`, [
    ['state', state],
    ['source', `${source} (cluster ${sourceClusterId})`],
    ...(patterns.length > 0 ? [['patterns', patterns.join(' ')] as const] : []),
    ...(excludedPatterns.length > 0 ? [['excluded', excludedPatterns.join(' ')] as const] : []),
    ...(isRunning ? [['lag', lagText(mirror)] as const] : []),
    ...(missed > 0 ? [['missed', countWithNoun(missed, 'record')] as const] : []),
    ...(isRunning ? [['synced', ago && `${counts}, ${ago}`] as const] : []),
  ])
  const rows = byPartition ? partitionTable(mirror) : topicTable(mirror)
  const remarks = remarksOn(mirror)
  return {
    json: mirror,
    text: (style) =>
      [
        head.text(style),
        rows.text(style),
        ...(remarks.length > 0 ? [remarks.map((line) => `${style.shown(line)}\n`).join('')] : []),
      ].join('\n') + noticesText(noticesIn(mirror.notices))(style),
  }
}

function topicTable({ topics }: MirrorDescription): Output {
  return table(
    ['topic', 'state', 'partitions', 'lag', 'behind'],
    topics.map(({ topic, state, partitionCount, lagRecords, lagMs }) => {
      return [topic, state, partitionCount, lagRecords, timeText(lagMs)]
    }),
    'no topic of the source matches yet',
  )
}

function partitionTable({ topics }: MirrorDescription): Output {
  return table(
    ['topic', 'partition', 'source end', 'end', 'lag', 'behind'],
    topics
      .flatMap(({ partitions }) => partitions)
      .map(({ topic, partition, sourceEndOffset, endOffset, lagRecords, lagMs }) => {
        return [topic, partition, sourceEndOffset, endOffset, lagRecords, timeText(lagMs)]
      }),
    'no partition is being copied',
  )
}

/** Returns the lines of problems and notes. Topics with the same message share a line. */
function remarksOn({ problems, topics, notes }: MirrorDescription): string[] {
  const skipped = topics
    .filter(({ skippedConfigs }) => skippedConfigs.length > 0)
    .map(({ topic, skippedConfigs }) => ({
      topic,
      message: `configs that this cluster does not take: ${skippedConfigs.join(', ')}`,
    }))
  const lines = (kind: string, remarks: MirrorDescription['problems']) =>
    [...Map.groupBy(remarks, ({ message }) => message)].map(([message, own]) => {
      const names = own.flatMap(({ topic }) => topic ?? [])
      const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''
      const subject = names.length === 0 ? '' : `${names.slice(0, MAX_NAMES).join(', ')}${more}: `
      return `${kind}: ${subject}${message}`
    })
  return [
    ...lines('problem', problems),
    ...lines('note', skipped),
    ...notes.map((note) => `note: ${note}`),
  ]
}
