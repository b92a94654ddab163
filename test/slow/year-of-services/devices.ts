import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { soon, TestHub } from '../../unit/gateways/iot-hub/hub.ts'
import { Backlog, type Part } from './year.ts'

/** The longest time for which a command waits. */
const TTL_MS = 2 * DAY_MS

export const devices: Part = async (year, oneIn) => {
  const hub = () => new TestHub(year.broker.mqttUrl)
  const boiler = await hub().create('boiler')
  const commands = new Backlog()
  const twin = { desired: { $version: 1 }, reported: { $version: 1 } }
  const changed = (side: keyof typeof twin, target: number) =>
    Object.assign(twin[side], { target, $version: twin[side].$version + 1 })

  return async () => {
    const text = `command ${year.step}`
    // A device of a former name has nothing of the former device.
    const brief = await hub().create('brief')
    expect((await hub().call('GET', '/twins/brief')).json.tags ?? {}).toEqual({})
    await hub().call('PATCH', '/twins/brief', { tags: { step: year.step } })
    await (await hub().connect(brief)).client.endAsync()
    await hub().call('DELETE', '/devices/brief')

    if (oneIn(4)) {
      await hub().call('PATCH', '/twins/boiler', { properties: { desired: { target: year.step } } })
      changed('desired', year.step)
    }
    await hub().send(boiler, text, { 'iothub-expiry': new Date(Date.now() + TTL_MS).toISOString() })
    commands.add(text)
    if (!year.isLast && !oneIn(3)) return
    const device = await hub().connect(boiler)
    await device.takeCommands()
    await soon(() => device.texts).toContain(text)
    expect(device.texts).toEqual(commands.within(TTL_MS))
    commands.take(device.texts, TTL_MS)
    expect((await device.ask('GET')).json).toEqual(twin)
    await device.report({ target: year.step })
    changed('reported', year.step)
    await device.client.endAsync()
  }
}
