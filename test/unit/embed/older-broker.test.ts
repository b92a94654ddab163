import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { connectBroker } from '../../../src/embed/index.ts'

it('connectBroker refuses a broker that describes itself as 0.7.0 does', async () => {
  const result = { brokers: [], clusterId: 'c', knowsWorkers: true, knowsIdle: true }
  const server = createServer((_, response) => response.end(JSON.stringify({ result })))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const adminUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await expect(connectBroker({ adminUrl })).rejects.toThrow('older than Ottla 0.8.0; upgrade it')
})
