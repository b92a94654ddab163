import { expect, it, onTestFinished } from 'vitest'
import { openSocket } from '../../unit/gateways/events/clients.ts'
import { startGateway } from '../../unit/gateways/gateway.ts'

it('sockets that never finish their messages are closed at the limit, and others served', async () => {
  const gateway = await startGateway()
  onTestFinished(() => gateway.close())
  const topic = await gateway.topic()
  const modest = await openSocket(gateway.url)
  const publish = (value: string) => modest.ask({ type: 'publish', topic, record: { value } })
  // Together larger than those below, but complete.
  for (let count = 0; count < 4; count++) await publish('x'.repeat(900_000))
  const part = Buffer.alloc(2_000_000, ' ')
  let closed = 0
  for (let count = 0; count < 140; count++) {
    const { socket } = await openSocket(gateway.url)
    socket.on('close', () => closed++).on('error', () => undefined)
    await new Promise((sent) => socket.send(part, { fin: false }, sent))
  }
  // 134 of them fit into 256 MiB.
  await expect.poll(() => closed).toBeGreaterThanOrEqual(6)
  expect(await publish('still here')).toMatchObject({ type: 'published', offset: 4 })
  expect(closed).toBeLessThan(10)
})
