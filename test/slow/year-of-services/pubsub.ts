import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { restAt } from '../../unit/gateways/pubsub/rest-calls.ts'
import { eventually } from '../../unit/mirror/side.ts'
import { ageOf, Backlog, type Part } from './year.ts'

const PROJECT = 'projects/default'
const RETENTION_MS = 7 * DAY_MS
const UNUSED_MS = 31 * DAY_MS

export const pubsub: Part = async (year, oneIn) => {
  const call = (line: string, body?: object) => restAt(year.broker.pubsubUrl)(line, body)
  const must = async (line: string, body?: object) => {
    const { status, text, json } = await call(line, body)
    expect(status, text).toBe(200)
    return json
  }
  const subscribe = (name: string, more = {}) =>
    must(`PUT subscriptions/${name}`, { topic: `${PROJECT}/topics/invoices`, ...more })
  const pullUntil = async (name: string, last: string) => {
    const texts: string[] = []
    await eventually(async () => {
      const pulled = await must(`POST subscriptions/${name}:pull`, { maxMessages: 100 })
      for (const { ackId, message } of pulled.receivedMessages ?? []) {
        texts.push(atob(message.data))
        await must(`POST subscriptions/${name}:acknowledge`, { ackIds: [ackId] })
      }
      return texts
    }).toContain(last)
    return texts
  }
  await must('PUT topics/invoices')
  for (const name of ['billing', 'replay']) await subscribe(name, { expirationPolicy: {} })
  // It is used in each step, so that it expires only in a long one.
  let usedMs = -Infinity
  let expired = 0
  const waiting = new Backlog()
  let snapshot: { name: string; atMs: number; texts: string[] } | undefined

  return async () => {
    const [text, brief] = [`invoice ${year.step}`, `brief-${year.step}`]
    const statusOf = async (path: string) => (await call(`GET ${path}`)).status
    const isKept = ageOf(usedMs) < UNUSED_MS
    await eventually(() => statusOf('subscriptions/audit')).toBe(isKept ? 200 : 404)
    if (!isKept && year.step > 0) expired++
    await eventually(() => year.logged('an unused subscription has expired')).toHaveLength(expired)
    if (!isKept) await subscribe('audit')
    if (snapshot === undefined && !year.isLast) {
      await must(`PUT snapshots/${brief}`, { subscription: `${PROJECT}/subscriptions/audit` })
      snapshot = { name: `snapshots/${brief}`, atMs: Date.now(), texts: [] }
    }

    await must('POST topics/invoices:publish', { messages: [{ data: btoa(text) }] })
    waiting.add(text)
    snapshot?.texts.push(text)
    expect(await pullUntil('audit', text)).toEqual([text])
    usedMs = Date.now()

    if (year.isLast || oneIn(3)) {
      const [due, got] = [waiting.within(RETENTION_MS), await pullUntil('billing', text)]
      expect(got).toEqual(due)
      waiting.take(got, RETENTION_MS)
      const { owners } = await must('GET owners')
      const own = owners.find((each: object) => JSON.stringify(each).includes('billing'))
      expect(Number(own.lostRecords ?? 0)).toBe(waiting.lost)
    }
    if (snapshot === undefined) return
    const seek = { snapshot: `${PROJECT}/${snapshot.name}` }
    if (ageOf(snapshot.atMs) < RETENTION_MS) {
      await must('POST subscriptions/replay:seek', seek)
      expect(await pullUntil('replay', text)).toEqual(snapshot.texts)
      if (year.isLast) await must(`DELETE ${snapshot.name}`)
    } else {
      expect((await call('POST subscriptions/replay:seek', seek)).status).toBe(404)
      snapshot = undefined
    }
  }
}
