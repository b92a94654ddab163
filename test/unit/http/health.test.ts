import { expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { startStandalone } from '../../../src/launch/service-host.ts'
import { clusterClient } from '../../cluster-client.ts'
import { httpRequest } from '../../raw-http.ts'

async function check(url: string): Promise<string> {
  const { status, text } = await httpRequest(url, { headers: { host: 'balancer.test' } })
  return `${status} ${text}`
}

it('the port of a service is ready while its node is', async () => {
  const cluster = await startCluster({ schemaRegistry: true })
  onTestFinished(() => cluster.close())
  const node = cluster.nodes[0]!
  const url = node.schemaRegistryUrl
  await expect.poll(() => check(`${url}/healthz`)).toBe('200 ok\n')
  // The check has not made its host a known one.
  expect(await check(`${url}/subjects`)).toMatch(/^421/)
  for (const other of cluster.nodes.slice(1)) await other.kill()
  await expect.poll(() => check(`${url}/healthz`)).toMatch(/^503 not ready: .*controller/)
  expect(await check(`${url}/livez`)).toBe('200 ok\n')
})

it('without a broker, it is ready while its cluster answers', async () => {
  const broker = await startBroker()
  onTestFinished(() => broker.close())
  const { urls, close } = await startStandalone('registry', {
    host: '127.0.0.1',
    port: 0,
    client: (await clusterClient(broker.bootstrapServers)).settings,
    settings: [],
    failed: (error) => expect.unreachable(String(error)),
  })
  onTestFinished(close)
  const readiness = () => check(`${urls.registry}/readyz`)
  await expect.poll(readiness).toBe('200 ok\n')
  await broker.close()
  await expect.poll(readiness).toBe('503 not ready: the cluster does not answer\n')
})
