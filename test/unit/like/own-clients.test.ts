// Nodes, services and tools under each release. The gateway for Pub/Sub needs share groups, MQTT a
// topic with an index of keys, and followers the newest Fetch.
import { describe, expect, it, onTestFinished } from 'vitest'
import { RELEASES } from '../../../src/config/like/releases.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { SERVICES } from '../../../src/launch/table.ts'
import { HOST } from '../../host.ts'
import { THROUGH_GATEWAYS, throughGateways } from '../../through-gateways.ts'
import { tool } from '../cli/tools/tool-run.ts'

async function post(url: string, content: object): Promise<string> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(content) })
  return response.text()
}

describe.each(RELEASES)('three nodes like %s', (like) => {
  it('serve their services and the tools', { timeout: 60_000 }, async () => {
    const cluster = await startCluster({
      ...Object.fromEntries(SERVICES.map(({ option }) => [option, true])),
      like,
      host: HOST,
      kinesis: { streams: ['orders'] },
      pubsub: { project: 'shop', subscriptions: [{ name: 'billing', topic: 'orders' }] },
    })
    onTestFinished(() => cluster.close())
    const variables = { KAFKA_BROKERS: cluster.bootstrapServers }
    const ottla = async (line: string, input = '') => {
      const { code, stdout, stderr } = await tool(line.split(' '), { variables, input })
      expect(code, `${line}: ${stderr}`).toBe(0)
      return stdout
    }

    await ottla('topic create payments --replication-factor 3')
    await ottla('produce payments', '{"cents":250}\n')
    const [received, consumed] = await Promise.all([
      throughGateways(cluster.env),
      ottla('consume payments --group till --from start -n 1'),
    ])
    expect(received).toEqual(THROUGH_GATEWAYS)
    expect(consumed).toContain('250')
    expect(await ottla('topic describe payments')).toContain('payments')
    expect(await ottla('group list')).toContain('till')
    expect(await ottla('group describe till')).toContain('payments')
    expect(await ottla('cluster info')).toContain(cluster.clusterId)

    const sql = 'select sum(cents) as total from payments'
    expect(await post(`${cluster.sqlUrl}/sql`, { sql })).toContain('250')
    const schema = { schema: '"int"' }
    expect(await post(`${cluster.schemaRegistryUrl}/subjects/a/versions`, schema)).toMatch(/"id":1/)
    expect(await (await fetch(`${cluster.consoleUrl}/api/topics`)).text()).toContain('payments')
  })
})
