import { expect, it, onTestFinished } from 'vitest'
import { HostileClient } from '../../hostile/hostile-client.ts'
import { startTestBroker } from '../../start-broker.ts'

it('fetches know how much memory unread answers take', async () => {
  const broker = await startTestBroker()
  onTestFinished(() => broker.close())
  const { fetchMemory } = broker.context.replicas
  const client = await HostileClient.connect(broker.port)
  client.raw.socket.pause()
  const topics = Array.from({ length: 1000 }, (_, index) => ({ name: `unknown-${index}` }))
  const frame = client.frame('Metadata', 9, { topics, allowAutoTopicCreation: false })
  for (let sent = 0; sent < 1500; sent++) client.raw.send(frame)
  await expect.poll(() => fetchMemory.unsentBytes).toBeGreaterThan(0)
  client.destroy()
  await expect.poll(() => fetchMemory.unsentBytes).toBe(0)
})
