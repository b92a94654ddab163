/** Two small connectors that fail on demand. The runtime around them is the real one. */

import { appendFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { partitionKey } from '../../../src/client/topic-partition.ts'
import type { ConnectRecord, SinkRecord } from '../../../src/services/connect/data/record.ts'
import { ConnectError, DataError, RetriableError } from '../../../src/services/connect/errors.ts'
import type { ConfigKey } from '../../../src/services/connect/plugins/definition.ts'
import type { StartSink, StartSource } from '../../../src/services/connect/plugins/task.ts'
import { PLUGINS, type Plugins } from '../../../src/services/connect/validation/table.ts'
import { noticeOf } from '../../../src/services/notices/notice.ts'

const keysOf = (defaults: Record<string, string>): ConfigKey[] =>
  Object.entries(defaults).map(([name, defaultValue]) => ({
    ...{ name, defaultValue, type: 'STRING', documentation: '' },
  }))

export const plugins: Plugins = {
  ...PLUGINS,
  connectors: [
    {
      ...{ className: 'test.Numbers', type: 'source', locations: () => [] },
      keys: keysOf({
        ...{ topic: 'numbers', count: '10', batch: '4', 'pause.ms': '0', 'offset.every': '1' },
        ...{ 'large.at': '-1', 'fail.at': '-1', failure: 'lasting', password: '', ends: 'false' },
        ...{ 'first.warning': '', address: '' },
      }),
    },
    {
      ...{ className: 'test.Lines', type: 'sink', locations: () => [] },
      keys: keysOf({ file: '', 'holds.until': '' }),
    },
  ],
}

/** Sends the numbers below `count`. */
export const startNumbers: StartSource = async (context, [stored]) => {
  const { config, logger, report, refuseAddress } = context
  const refusal = config['address'] && refuseAddress('db', config['address'])
  if (refusal) throw new ConnectError(refusal)
  const setting = (name: string) => Number(config[name])
  const schema = { type: 'string', isOptional: false } as const
  const recordOf = (number: number): ConnectRecord => ({
    topic: config['topic'] ?? '',
    key: { schema, value: `k${number}` },
    value: { schema, value: String(number).padEnd(number === setting('large.at') ? 5_000 : 0) },
    headers: [{ key: 'from', data: { schema, value: 'numbers' } }],
  })
  let next = Number(stored?.offset['next'] ?? 0)
  let batches = 0
  const text = config['first.warning'] ?? ''
  const notices = [noticeOf('wrong-values', { subject: 'numbers', text, remedy: [], until: '' })]
  const warned = text && !stored ? { notices } : {}
  return {
    async poll() {
      if (next >= setting('count')) {
        return config['ends'] === 'true' ? undefined : new Promise<never>(() => undefined)
      }
      await setTimeout(setting('pause.ms'))
      if (next === setting('fail.at') && config['failure'] === 'memory') {
        for (const held = []; ; await setTimeout(5)) held.push(Buffer.alloc(8 * 2 ** 20, 1))
      }
      if (next === setting('fail.at')) {
        const Failure = config['failure'] === 'lasting' ? ConnectError : RetriableError
        logger.warn({ password: config['password'] }, 'the source fails')
        throw new Failure(`${config['password']} is wrong`)
      }
      const length = Math.min(setting('batch'), setting('count') - next)
      const records = Array.from({ length }, () => recordOf(next++))
      const offset = { partition: { source: 'numbers', of: 'test' }, offset: { next } }
      return { records, offset: ++batches % setting('offset.every') === 0 ? offset : undefined }
    },
    committed: async ({ offset }) =>
      report({ ...warned, committed: offset, variables: Object.keys(process.env).sort().join() }),
    close: async () => undefined,
  }
}

/**
 * Appends a line for each record, and one for each partition that it opens. It rejects the value
 * "reject", with `holds.until` only when that value comes.
 */
export const startLines: StartSink = async ({ config, reject, state, countWritten }) => {
  const write = (lines: readonly string[]) =>
    appendFileSync(config['file'] ?? '', lines.map((line) => `${line}\n`).join(''))
  const isBad = ({ value }: SinkRecord) => value.value === 'reject'
  const held: SinkRecord[] = []
  return {
    async open(partitions) {
      const starts = partitions.map((each) => Number(state.read(each)?.['starts'] ?? 0) + 1)
      await state.write(partitions.map((each, index) => [each, { starts: starts[index] ?? 0 }]))
      write(
        partitions.map(
          (each, index) => `open ${partitionKey(each)} ${starts[index]} ${each.offsetsVersion}`,
        ),
      )
      return []
    },
    async put({ records, positions }) {
      held.push(...records.filter(isBad))
      const until = config['holds.until']
      if (until && !records.some(({ value }) => value.value === until)) return []
      await Promise.all(held.splice(0).map((each) => reject(each, new DataError('it is unwanted'))))
      const good = records.filter((each) => !isBad(each))
      write(
        good.map(({ origin, value }) => `${partitionKey(origin)}@${origin.offset} ${value.value}`),
      )
      countWritten(good.length)
      return positions
    },
    close: async () => undefined,
  }
}
