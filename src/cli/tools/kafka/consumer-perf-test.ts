import { Consumer } from '../../../client/consumer.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { topicsOf } from './topic-filter.ts'

const MIB = 1024 * 1024
const TIMEOUT_MS = 10_000
const REPORT_MS = 5_000
const TURN_MS = 100
const COLUMNS =
  'data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec'

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    'command-config': {
      argument: 'FILE',
      aliases: ['consumer.config'],
      doc: 'consumer properties',
    },
    'command-property': { argument: 'KEY=VALUE', doc: 'a consumer property; repeatable' },
    topic: { argument: 'NAME', doc: 'the topic' },
    include: { argument: 'REGEX', doc: 'all topics whose names match' },
    'num-records': { argument: 'N', aliases: ['messages'], doc: 'number of records' },
    group: { argument: 'ID', doc: 'read as a member of this group' },
    'from-latest': { doc: 'start with new records' },
    timeout: { argument: 'MS', doc: 'stop after this time without a record (default: 10000)' },
    'show-detailed-stats': { doc: 'report periodically instead of at the end' },
    'reporting-interval': { argument: 'MS', doc: 'time between two reports (default: 5000)' },
    'hide-header': { doc: 'omit the column names' },
    'date-format': { argument: 'FORMAT', doc: 'accepted, without effect' },
    'fetch-size': { argument: 'BYTES', doc: 'accepted, without effect' },
    'socket-buffer-size': { argument: 'BYTES', doc: 'accepted, without effect' },
    'print-metrics': { doc: 'accepted, without effect' },
  },
  className: 'org.apache.kafka.tools.ConsumerPerformance',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const topics = topicsOf(options)
    const wanted = options.requiredNumber('num-records')
    const timeoutMs = options.number('timeout') ?? TIMEOUT_MS
    const intervalMs = options.number('reporting-interval', 1) ?? REPORT_MS
    const isDetailed = options.has('show-detailed-stats')
    const properties = context.properties(
      options.one('command-config'),
      options.all('command-property'),
    )
    const client = await context.connect(options.one('bootstrap-server'), properties)
    const consumer = new Consumer(client, {
      topics,
      start: options.has('from-latest') ? 'latest' : 'earliest',
      groupId: options.one('group') ?? properties.get('group.id'),
    })
    if (!options.has('hide-header')) {
      context.print(`${isDetailed ? 'time, threadId' : 'start.time, end.time'}, ${COLUMNS}`)
    }
    const { clock } = context.world
    const startMs = clock.now()
    let [count, bytes, lastMs] = [0, 0, startMs]
    let report = { count, bytes, atMs: startMs }
    while (count < wanted && clock.now() - lastMs <= timeoutMs) {
      const records = await consumer.next(TURN_MS)
      const nowMs = clock.now()
      for (const record of records) {
        count++
        bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0)
        consumer.passed(record)
      }
      if (records.length > 0) lastMs = nowMs
      if (!isDetailed || nowMs - report.atMs < intervalMs) continue
      const part = rates(count - report.count, bytes - report.bytes, nowMs - report.atMs)
      context.print(`${time(nowMs)}, 0, ${line(count, bytes, part, nowMs - report.atMs)}`)
      report = { count, bytes, atMs: nowMs }
    }
    const endMs = clock.now()
    await consumer.close()
    if (count < wanted) {
      context.print(
        `WARNING: Only ${count} of ${wanted} records were read, because none arrived for ${timeoutMs} ms. Raise --timeout to wait longer.`,
      )
    }
    if (isDetailed) return
    const elapsedMs = endMs - startMs
    const all = rates(count, bytes, elapsedMs)
    context.print(`${time(startMs)}, ${time(endMs)}, ${line(count, bytes, all, elapsedMs)}`)
  },
}

interface Rates {
  readonly mib: string
  readonly records: string
}

function rates(count: number, bytes: number, elapsedMs: number): Rates {
  const perSecond = elapsedMs <= 0 ? 0 : 1_000 / elapsedMs
  return {
    mib: ((bytes / MIB) * perSecond).toFixed(4),
    records: (count * perSecond).toFixed(4),
  }
}

/**
 * Formats the figures of a report. The time for joining the group is reported as 0, and included in
 * the fetch time.
 */
function line(count: number, bytes: number, { mib, records }: Rates, elapsedMs: number): string {
  const total = (bytes / MIB).toFixed(4)
  return [total, mib, count, records, 0, elapsedMs, mib, records].join(', ')
}

/** Formats a time as `2026-12-24 18:00:00:123`. */
function time(ms: number): string {
  return dateAt(ms).toISOString().replace('T', ' ').replace('.', ':').slice(0, -1)
}
