import { describe, expect, it, onTestFinished } from 'vitest'
import type { ReceivedRecord } from '../../../../src/client/received-records.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { CommandCache } from '../../../../src/gateways/mqtt/iot-hub/commands/cache.ts'
import { copyIn } from '../../../../src/gateways/mqtt/store/retained-copy.ts'
import { encode } from '../../../../src/gateways/mqtt/store/topic.ts'
import { clusterClient } from '../../../cluster-client.ts'

const source = { topic: 'mqtt', partition: 0, offset: 0, key: btoa('lamp') }
const record: ReceivedRecord = {
  ...source,
  timestampMs: 0,
  isLogAppendTime: false,
  isTransactional: false,
  leaderEpoch: 0,
  key: Buffer.from('lamp'),
  value: Buffer.from('on'),
  headers: [
    { key: 'mqtt.source', value: Buffer.from(encode(source)) },
    { key: ':unit', value: Buffer.from('lux') },
  ],
}

describe('a message that is kept holds no more memory than it is counted for', () => {
  it('in the cache of commands', async () => {
    const broker = await startBroker()
    onTestFinished(() => broker.close())
    const client = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => client.close())
    const { payload } = new CommandCache(client, 'commands').keep(record)
    expect(Buffer.from(payload.buffer).toString()).toBe('on')
  })

  it('as a retained message', () => {
    const { payload, record: kept } = copyIn(record)!.message
    const held = [kept.key, payload, kept.headers[0]!.value].map((own) => Buffer.from(own!.buffer))
    expect(held.map(String)).toEqual(['lamp', 'on', 'lux'])
  })
})
