import { expect, onTestFinished } from 'vitest'
import { MINUTE_MS } from '../../../src/config/keys/row.ts'
import { startReceiver } from '../../receiver.ts'
import { eventually } from '../../unit/mirror/side.ts'
import { Backlog, type Part } from './year.ts'

export const webhooks: Part = async (year, oneIn) => {
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  const api = () => year.broker.subscriptions
  const subscribe = async (name: string, topic: string, more = {}) => {
    const hook = receiver.hook()
    await api().create({ name, topic, url: hook.url, concurrency: 1, ...more })
    const describe = () => api().describe(name)
    /** Resolves to the values that have come since the last call. */
    const received = async () => {
      await eventually(async () => (await describe()).lag).toBe(0)
      return hook.requests.splice(0).map((request) => request.event().value)
    }
    return { hook, describe, received }
  }
  await year.broker.createTopics(['orders', 'refunds'])
  const steady = await subscribe('billing', 'orders')
  const idle = await subscribe('refunds', 'refunds')
  const paused = await subscribe('archive', 'orders')
  const failing = await subscribe('shipping', 'orders', { maxAttempts: 1 })
  const [waiting, letters] = [new Backlog(), new Backlog()]
  failing.hook.answer = () => 500
  // This receiver is down for some steps at a time, and its records are tried until it is back.
  const terms = { maxAttempts: 'unlimited', retryDelaysMs: [10 * MINUTE_MS] }
  const retrying = await subscribe('mail', 'orders', terms)
  const mailed: unknown[] = []
  let isDown = false
  retrying.hook.answer = (request) => {
    if (!isDown) mailed.push(request.event().value)
    return isDown ? 500 : 204
  }

  return async () => {
    const text = `order ${year.step}`
    if (!isDown) {
      await retrying.received()
      const { lostRecords } = await retrying.describe()
      expect([new Set(mailed).size, mailed.length + lostRecords!]).toEqual([
        mailed.length,
        year.step,
      ])
    }
    isDown = oneIn(3)
    if (year.step > 0) await api().delete(`brief-${year.step - 1}`)
    const brief = await subscribe(`brief-${year.step}`, 'orders')
    await year.broker.produce('orders', [{ key: text, value: text }])
    const got = [await steady.received(), await brief.received(), await failing.received()]
    expect(got).toEqual([[text], [text], [text]])
    for (const each of [waiting, letters]) each.add(text)
    if (!isDown) await eventually(() => mailed).toContain(text)

    if (year.isLast || oneIn(8)) {
      await year.broker.produce('refunds', [{ key: text, value: text }])
      expect(await idle.received()).toEqual([text])
    }
    if (year.step === 0 || year.isLast || oneIn(4)) {
      await api().resume('archive')
      waiting.take(await paused.received(), year.retentionMs)
      expect((await paused.describe()).lostRecords).toBe(waiting.lost)
      await api().pause('archive')
    }
    if (year.isLast || oneIn(4)) {
      failing.hook.answer = () => 204
      await api().redrive('shipping')
      await eventually(async () => (await failing.describe()).deadLetters).toBe(0)
      letters.take(await failing.received(), year.retentionMs)
      const told = year.logged('dead letters were removed')
      const own = told.filter(({ subscription }) => subscription === 'shipping')
      expect(own.reduce((sum, { count }) => sum + Number(count), 0)).toBe(letters.lost)
      failing.hook.answer = () => 500
    }
    if (year.isLast) await api().delete(`brief-${year.step}`)
  }
}
