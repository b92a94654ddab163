import { expect, it } from 'vitest'
import { connected } from '../../connected.ts'
import { clientOf, started } from './billing.ts'

const configEntries = [{ name: 'internal.segment.bytes', value: '1000' }]
const create = async (broker) =>
  (await connected(clientOf(broker).admin())).createTopics({
    topics: [{ topic: 'small', configEntries }],
  })

it.each([undefined, 'kafka-4.4'])(
  'internal.segment.bytes limits segments, like %s',
  async (like) => {
    const broker = await started({ like })
    await create(broker)
    await broker.produce('small', ['x'.repeat(900)])
    await expect(broker.produce('small', ['x'.repeat(1_000)])).rejects.toThrow('segment.bytes')
  },
)

it('internal.segment.bytes is unknown to Kafka 4.0', async () => {
  const creating = create(await started({ like: 'kafka-4.0' }))
  await expect(creating).rejects.toMatchObject({ errors: [{ type: 'INVALID_CONFIG' }] })
})
