import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { openStream, soon } from '../../unit/gateways/events/clients.ts'
import { callAt } from '../../unit/gateways/gateway.ts'
import { instanceAt } from '../../unit/gateways/rest-proxy/proxy.ts'
import { ageOf, Backlog, type Part } from './year.ts'

const OFFSETS_RETENTION_MS = 7 * DAY_MS

export const restProxy: Part = async (year) => {
  await year.broker.createTopics([{ name: 'ledger', configs: { 'retention.ms': -1 } }])
  const all: number[] = []
  let committedMs = -Infinity

  return async () => {
    const { broker, side, step } = year
    await broker.produce('ledger', [{ key: step, value: step }])
    all.push(step)
    // As in Kafka, a group without members loses its offsets after a week, and begins again.
    const isKept = ageOf(committedMs) < OFFSETS_RETENTION_MS
    await soon(() => side.committed('accounting', 'ledger')).toBe(isKept ? step : undefined)
    // The instance of the last step has expired, so its name is free.
    const instance = await instanceAt(broker.httpUrl!, { name: 'one' }, { group: 'accounting' })
    await instance.subscribe('ledger')
    const got: unknown[] = []
    while (!got.includes(step)) got.push(...(await instance.values()))
    expect(got).toEqual(isKept ? [step] : all)
    await instance.post('/offsets')
    committedMs = Date.now()
    const { text } = await callAt(broker.consoleUrl!, 'GET', '/api/groups')
    expect(text).toContain('accounting')
  }
}

export const eventStream: Part = async (year, oneIn) => {
  await year.broker.createTopics(['news'])
  const waiting = new Backlog()
  let query = 'from=start'

  return async () => {
    const text = `news ${year.step}`
    await year.broker.produce('news', [{ key: text, value: text }])
    waiting.add(text)
    if (year.step > 0 && !year.isLast && !oneIn(3)) return
    const stream = await openStream(`${year.broker.httpUrl}/v1/topics/news/events?${query}`)
    await soon(stream.values).toContain(text)
    stream.source.close()
    query = `lastEventId=${stream.records.at(-1)!.id}`
    const { lost } = waiting
    waiting.take(stream.values(), year.retentionMs)
    const skipped = stream.noticed('gap').reduce((sum, { from, to }) => sum + to - from, 0)
    expect(skipped).toBe(waiting.lost - lost)
  }
}
