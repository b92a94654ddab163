import { isObject, type Json, type JsonObject } from '../../../base/json/json.ts'
import type { Config } from '../../../services/connect/plugins/definition.ts'
import type { KeyData, PluginData, ProgressData } from '../../../services/connect/rest/data.ts'
import { causeOf, phaseText, stateOf } from '../../../services/connect/rest/progress-text.ts'
import { isHarm } from '../../../services/notices/notice.ts'
import { withoutRecord } from '../../../services/notices/shown-record.ts'
import type { Shown } from './connector-calls.ts'
import { noticesText } from './notices-output.ts'
import { type Cell, facts, type Output, table } from './output.ts'
import { ownerText } from './owner-text.ts'

const MAX_CAUSE_IN_LIST = 80

// In JSON, these have what the worker answers.

export function listOutput(all: readonly Shown[]): Output {
  const rows = all.map((shown) => {
    const { status, progress } = shown
    const note = noteOn(shown) ?? warningsOf(shown)[0] ?? ''
    const cut = note.length > MAX_CAUSE_IN_LIST ? `${note.slice(0, MAX_CAUSE_IN_LIST)}…` : note
    const { name, type } = status
    return [name, type, stateText(shown), workersOf(shown), progress?.records, lagOf(progress), cut]
  })
  const columns = ['name', 'type', 'state', 'worker', 'records', 'lag', 'note']
  return { json: all, text: table(columns, rows, 'no connectors').text }
}

export function descriptionOutput(shown: Shown, config: Config, topics: readonly string[]): Output {
  const { status, progress } = shown
  const optional: [string, Cell][] = [
    ['worker', workersOf(shown)],
    ['owner', progress && ownerText(progress)],
    ['tasks', status.tasks.length > 1 ? status.tasks.map((it) => it.state).join(', ') : null],
    [stateOf(status) === 'FAILED' ? 'cause' : 'doing', noteOn(shown)],
    ...(progress?.notices ? [] : (progress?.warnings ?? [])).map((warning): [string, Cell] => [
      'warning',
      warning,
    ]),
    ['records', progress?.records],
    ['skipped', progress?.skipped || null],
    ['lag', lagOf(progress)],
    ['restarts', progress?.restarts || null],
    ['topics', topics.join(', ')],
  ]
  const own = facts(status.name, [
    ['type', status.type],
    ['state', stateText(shown)],
    ...optional.filter(([, cell]) => (cell ?? '') !== ''),
  ])
  const keys = facts('config', Object.entries(config).sort())
  return {
    json: { ...shown, config, topics },
    text: (style) =>
      `${own.text(style)}${noticesText(progress?.notices)(style)}\n${keys.text(style)}`,
  }
}

export function stateText({ status, progress }: Shown): string {
  const state = stateOf(status)
  if (state === 'FAILED' || !progress?.problem) return state.toLowerCase()
  return state === 'RESTARTING' ? 'retrying' : 'waiting'
}

/** The cause of a failure, what it waits for, or how far its snapshot is. */
export function noteOn({ status, progress }: Shown, isForLog = false): string | undefined {
  const whole = causeOf(status) ?? progress?.problem
  const cause = whole && isForLog ? withoutRecord(whole) : whole
  if (!cause) return progress && phaseText(progress)
  if (!cause.includes('\n\tat ')) return cause.replace(/\s+/g, ' ')
  // Of a trace of Java, the first cause says most.
  const [first = '', ...more] = cause.split('\n')
  return more.findLast((line) => line.startsWith('Caused by: '))?.slice(11) ?? first
}

/** Returns a line for each notice that `noteOn` does not tell, with harms first. */
export function warningsOf({ progress }: Shown): string[] {
  const { notices, warnings = [] } = progress ?? {}
  if (notices === undefined) return warnings.map((warning) => `warning: ${warning}`)
  return notices
    .filter(({ kind }) => kind !== 'failed' && kind !== 'held-up')
    .sort((one, other) => Number(isHarm(other)) - Number(isHarm(one)))
    .map(({ severity, text }) => `${severity}: ${text}`)
}

function workersOf({ status: { connector, tasks } }: Shown): string {
  return [...new Set((tasks.length > 0 ? tasks : [connector]).map((it) => it.worker_id))].join(', ')
}

function lagOf(progress: ProgressData | undefined): Cell {
  const bytes = progress?.lagBytes ?? null
  if (bytes === null) return progress?.lag
  return bytes < 1e6 ? `${Math.round(bytes / 1e3)} KB` : `${Math.round(bytes / 1e6)} MB`
}

export function offsetsOutput(json: JsonObject): Output {
  const pairs = (part: Json | undefined) =>
    Object.entries(isObject(part) ? part : {})
      .map(([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`)
      .join(' ')
  const { offsets } = json
  const rows = (Array.isArray(offsets) ? offsets : [])
    .filter(isObject)
    .map(({ partition, offset }) => [pairs(partition), pairs(offset)])
  return { json, text: table(['partition', 'offset'], rows, 'no offsets').text }
}

export function pluginsOutput(json: readonly PluginData[]): Output {
  const rows = json.map((plugin) => [plugin.type, plugin.class])
  return { json, text: table(['type', 'class'], rows, 'no plugins').text }
}

export function keysOutput(json: readonly KeyData[]): Output {
  const rows = json.map((key) => [
    key.name,
    key.required ? 'required' : key.default_value,
    key.documentation?.replaceAll('\n', ' '),
  ])
  return { json, text: table(['key', 'default', 'meaning'], rows, 'no keys').text }
}
