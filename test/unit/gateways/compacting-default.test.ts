import { it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { eventually } from '../mirror/side.ts'
import { COMMANDS, TELEMETRY, TestHub } from './iot-hub/hub.ts'
import { Device } from './mqtt/store/device.ts'

it("the topics that MQTT creates keep each message, although the broker's default is to compact", async () => {
  const properties = {
    'log.cleanup.policy': 'compact,delete',
    'log.roll.ms': 60_000,
    'log.cleaner.min.cleanable.ratio': 0,
  }
  const broker = await startBroker({ mqtt: true, properties })
  onTestFinished(() => broker.close())
  await new TestHub(broker.mqttUrl).create('boiler')
  const sensor = await Device.connect(broker.mqttUrl)
  await sensor.publish('boiler', 'first')
  await sensor.end()
  // The last topic shows that compaction has run.
  const topics = ['mqtt', COMMANDS, TELEMETRY, 'usual']
  for (const value of ['1', '2', '3']) {
    const record = { key: 'boiler', value, timestamp: broker.clock.now() }
    for (const topic of topics) await broker.produce(topic, [record])
    await broker.clock.advance('5m')
  }
  const counts = () => Promise.all(topics.map(async (name) => (await broker.records(name)).length))
  await eventually(counts).toEqual([4, 3, 3, 2])
})
