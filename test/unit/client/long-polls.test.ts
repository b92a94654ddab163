import { expect, it, onTestFinished, vi } from 'vitest'
import { Consumer } from '../../../src/client/consumer.ts'
import { GroupMember } from '../../../src/client/group-member.ts'
import { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Reader } from '../../../src/client/reader.ts'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import { clientOf, produce, take, valuesOf } from './with-client.ts'

/** Longer than a test may take. */
const FOREVER_MS = 120_000

function isWaiting(broker: EmbeddedBroker, name: string): boolean {
  return broker.recorder.requests.some(
    ({ api, durationMs }) => api === name && durationMs === undefined,
  )
}

/** Returns a client, and the number of its open connections. */
async function setUp() {
  const broker = await startBroker({ topics: [{ name: 'jobs', partitions: 1 }] })
  const { world, settings } = await clientOf(broker)
  const sockets = { open: 0, breakLast: () => {} }
  const connect = async (host: string, port: number) => {
    const socket = await world.network.connect(host, port)
    const destroy = socket.destroy.bind(socket)
    let isOpen = true
    sockets.open++
    sockets.breakLast = () => socket.destroy()
    socket.destroy = () => {
      if (isOpen) sockets.open--
      isOpen = false
      destroy()
    }
    return socket
  }
  const network = { listen: world.network.listen, connect }
  const client = new KafkaClient({ world: { ...world, network }, settings })
  onTestFinished(() => client.close())
  return { broker, sockets, client }
}

it('a waiting Fetch does not hold up the Produce that ends it', async () => {
  const { broker, client, sockets } = await setUp()
  const reader = new Reader(client, { reset: 'earliest', maxWaitMs: FOREVER_MS })
  reader.assign([{ topic: 'jobs', partition: 0, offset: 0 }])
  const records = take(reader, 1)
  await expect.poll(() => isWaiting(broker, 'Fetch')).toBe(true)
  await produce(client, 'jobs', ['a'])
  expect(valuesOf(await records)).toEqual(['a'])
  reader.close()
  await expect.poll(() => sockets.open).toBe(1)
})

it('a waiting ShareFetch holds up neither a Produce nor close', async () => {
  const { broker, client, sockets } = await setUp()
  const options = { groupId: 'g', topics: ['jobs'], maxWaitMs: FOREVER_MS }
  const consumer = new ShareConsumer(client, options)
  await expect
    .poll(async () => (await consumer.next(0)).length === 0 && isWaiting(broker, 'ShareFetch'))
    .toBe(true)
  // The group starts at the end, which the leader looks up in the meantime.
  await expect
    .poll(async () => {
      await produce(client, 'jobs', ['a'])
      return valuesOf(await consumer.next(0))
    })
    .toContain('a')
  const waiting = (async () => {
    while ((await consumer.next(FOREVER_MS)).length > 0);
  })()
  await expect.poll(() => isWaiting(broker, 'ShareFetch')).toBe(true)
  await consumer.close()
  await waiting
  await expect.poll(() => sockets.open).toBe(1)
})

it('a waiting JoinGroup does not hold up the LeaveGroup that ends it', async () => {
  const { broker, client, sockets } = await setUp()
  const first = new GroupMember(client, 'g')
  await first.join(['jobs'])
  const second = new GroupMember(client, 'g')
  const joined = second.join(['jobs'])
  await expect.poll(() => isWaiting(broker, 'JoinGroup')).toBe(true)
  await first.leave()
  expect(await joined).toEqual([{ topic: 'jobs', partition: 0 }])
  first.close()
  second.close()
  await expect.poll(() => sockets.open).toBe(1)
})

it('a JoinGroup that has waited for longer than the retry timeout is still retried', async () => {
  const { broker, client, sockets } = await setUp()
  const [first, second] = [new GroupMember(client, 'g'), new GroupMember(client, 'g')]
  await first.join(['jobs'])
  onTestFinished(() => first.close())
  onTestFinished(() => second.close())
  const joined = second.join(['jobs']).catch((error: unknown) => error)
  await expect.poll(() => second.committer.memberId && isWaiting(broker, 'JoinGroup')).toBe(true)
  const later = () => performance.now() + client.settings.timeoutMs + FOREVER_MS
  const clock = vi.spyOn(client.world.clock, 'monotonicMs').mockImplementation(later)
  onTestFinished(() => clock.mockRestore())
  sockets.breakLast()
  await first.leave()
  expect(await joined).toEqual([{ topic: 'jobs', partition: 0 }])
})

it('a consumer in a group closes its own connections, and only those', async () => {
  const { client, sockets } = await setUp()
  await produce(client, 'jobs', ['a'])
  const consumer = new Consumer(client, { topics: ['jobs'], start: 'earliest', groupId: 'g' })
  await take(consumer, 1)
  expect(sockets.open).toBe(3)
  await consumer.close()
  await expect.poll(() => sockets.open).toBe(1)
  expect(await consumer.next(FOREVER_MS)).toEqual([])
})
