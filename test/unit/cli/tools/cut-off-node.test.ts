import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { type EmbeddedCluster, startCluster } from '../../../../src/embed/index.ts'
import { tool } from './tool-run.ts'

const PATIENT = { timeout: 40_000, interval: 200 }
let cluster: EmbeddedCluster

beforeAll(async () => {
  cluster = await startCluster({ topics: ['orders'] })
}, 60_000)

afterAll(() => cluster.close(), 60_000)

it('`cluster info` names nodes that cannot reach each other, and partitions that lack a replica', async () => {
  const [asked, , cut] = cluster.nodes
  const info = async (...more: string[]) =>
    (await tool(['cluster', 'info', '-b', asked!.bootstrapServers, ...more])).stdout
  await vi.waitUntil(async () => !/cannot reach|a replica:/.test(await info()), PATIENT)

  cut!.isolate()
  const shown = await info()
  for (const id of [0, 1]) expect(shown).toContain(`node ${id} cannot reach node 2: `)
  expect(shown).not.toMatch(/cannot reach node [01]/)

  cut!.heal()
  await cut!.stop()
  await vi.waitUntil(
    async () => /a replica:\n +not in sync on node 2: /.test(await info()),
    PATIENT,
  )
  expect(JSON.parse(await info('-o', 'json')).underReplicatedPartitions).toContainEqual(
    expect.objectContaining({ topic: 'orders', partition: 0, lacking: [2] }),
  )
}, 120_000)
