import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { Device } from '../../unit/gateways/mqtt/store/device.ts'
import { ageOf, Backlog, type Part } from './year.ts'

const NEVER = 0xffff_ffff
const MONTH = 30 * 86_400

export const mqtt: Part = async (year, oneIn) => {
  const connect = (options = {}) => Device.connect(year.broker.mqttUrl, options)
  const sessions = [
    { clientId: 'lasting', keep: NEVER, filter: 'sensors/#' },
    { clientId: 'monthly', keep: MONTH, filter: 'sensors/#' },
    { clientId: 'sharing', keep: NEVER, filter: '$share/workers/sensors/#' },
  ].map((each) => ({ leftMs: -Infinity, waiting: new Backlog(), ...each }))
  const retained = new Map<string, { text: string; untilMs: number }>()
  const losses = () => year.logged('removed before their delivery to an MQTT subscriber').length

  const visit = async (session: (typeof sessions)[number]) => {
    const { clientId, keep, filter, leftMs } = session
    const lossesBefore = losses()
    const device = await connect({ clientId, keep })
    const isKept = ageOf(leftMs) < keep * 1_000
    expect(device.connack?.sessionPresent, clientId).toBe(isKept)
    if (isKept) {
      const got = await device.until(`reading ${year.step}`)
      const { waiting } = session
      const { lost } = waiting
      waiting.take([...got, `reading ${year.step}`], year.retentionMs)
      if (waiting.lost > lost) expect(losses(), clientId).toBeGreaterThan(lossesBefore)
    } else {
      await device.subscribe(filter)
      session.waiting = new Backlog()
    }
    await device.end()
    session.leftMs = Date.now()
  }

  return async () => {
    const text = `reading ${year.step}`
    // Its session ends after an hour.
    const sensor = await connect({ clientId: `brief-${year.step}`, keep: year.isLast ? 0 : 3_600 })
    await sensor.publish('sensors/kitchen', text, { qos: 2 })
    for (const session of sessions) {
      session.waiting.add(text)
      if (year.step === 0 || year.isLast || oneIn(3)) await visit(session)
    }

    for (const name of ['config/kept', 'config/expiring', 'config/produced']) {
      if (!oneIn(5)) continue
      const payload = retained.has(name) && oneIn(2) ? '' : `${name} ${year.step}`
      const expires = name === 'config/expiring'
      const properties = expires ? { messageExpiryInterval: MONTH } : {}
      if (name === 'config/produced') {
        const headers = { 'mqtt.retain': 'true' }
        await year.broker.produce('mqtt', [{ key: name, value: payload, headers }])
      } else await sensor.publish(name, payload, { retain: true, properties })
      const untilMs = payload === '' ? 0 : Date.now() + (expires ? 30 * DAY_MS : Infinity)
      retained.set(name, { text: payload, untilMs })
    }
    await sensor.subscribe('config/#')
    await sensor.publish('config/last', 'last')
    const due = [...retained.values()].filter(({ untilMs }) => untilMs > Date.now())
    expect(await sensor.until('last')).toEqual(due.map((each) => each.text).sort())
    await sensor.end()
  }
}
