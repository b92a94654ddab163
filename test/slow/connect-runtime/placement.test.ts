import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { NodeGroup, ownerOf } from '../../../src/services/state/node-group.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connectNode } from './node.ts'
import { caller, workerScript } from './rig.ts'

const GROUP = 'ottla-connectors-standalone'

it('a connector goes to the worker that can run it, and fails if none can', async () => {
  vi.stubEnv('TEST_CONNECT_TOPIC', 'numbers')
  const [broker, script] = await Promise.all([startBroker(), workerScript()])
  const start = (settings = {}) =>
    connectNode({ servers: broker.bootstrapServers, script, settings })
  const able = await start({ 'ottla.connect.allowed.variables': 'TEST_CONNECT_TOPIC' })
  const other = await start({ 'ottla.connect.allowed.hosts': 'public' })
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await Promise.all([able.close(), other.close()])
    await broker.close()
  })
  // Validation shows the lack of a variable, and only a run shows that an address is refused.
  const kinds = {
    variable: { topic: `\${env:TEST_CONNECT_TOPIC}` },
    address: { address: '10.0.0.1' },
  }
  const members = async () =>
    (await broker.waitForGroup(GROUP, 'Stable', { timeoutMs: 30_000 })).members
  await able.connectors.create(caller, 'idle', { 'connector.class': 'Numbers' }, 'STOPPED')
  await expect.poll(members).toHaveLength(2)
  await expect.poll(() => ownOf(able).length + ownOf(other).length).toBe(1)
  const workers = (await members()).map(({ groupInstanceId }) => groupInstanceId ?? '')
  const ownerOfJob = async (name: string) => {
    const keys = (await broker.records('_ottla_connectors')).map(({ key }) =>
      String(key).split('/'),
    )
    return ownerOf(workers, keys.findLast((key) => key[2] === name)?.[1] ?? '')
  }
  const isIdleOnOther = ownOf(other).includes('idle')
  const idleOwner = await ownerOfJob('idle')
  const names: string[] = []
  for (const [kind, config] of Object.entries(kinds)) {
    // The id is random, so it is drawn until its hash chooses the other worker.
    for (let count = 0; !names.at(-1)?.startsWith(kind); count++) {
      const name = `${kind}-${count}`
      await able.connectors.create(
        caller,
        name,
        { 'connector.class': 'Numbers', ...config },
        'STOPPED',
      )
      if (((await ownerOfJob(name)) === idleOwner) === isIdleOnOther) names.push(name)
    }
  }
  const tasks = () =>
    Promise.all(names.map(async (name) => (await other.connectors.describe(caller, name)).tasks[0]))

  for (const name of names) await able.connectors.resume(caller, name)
  await expect.poll(tasks).toMatchObject([{ state: 'RUNNING' }, { state: 'RUNNING' }])
  expect(ownOf(able)).toEqual(expect.arrayContaining(names))

  await able.close()
  await expect.poll(tasks).toMatchObject([
    { state: 'FAILED', trace: expect.stringContaining('allowed.variables') },
    { state: 'FAILED', trace: expect.stringContaining('allowed.hosts') },
  ])
})

function ownOf({ connectors }: Awaited<ReturnType<typeof connectNode>>): string[] {
  const restarts = connectors.metrics().find(({ name }) => name.endsWith('restarts_total'))
  return restarts?.samples.map(({ labels }) => labels?.['connector'] ?? '') ?? []
}

it('a node leaves all work to a node of an earlier release, which reads no list', async () => {
  const broker = await startBroker()
  const client = await clusterClient(broker.bootstrapServers)
  const options = { client, logger: quietLogger, group: 'g', areBrokers: false, minSessionMs: 0 }
  const ids = Array.from({ length: 20 }, (_, id) => String(id))
  let declined: string[] = []
  const groups = [
    new NodeGroup({ ...options, member: 'old' }),
    new NodeGroup({ ...options, member: 'new', declined: () => declined }),
  ] as const
  onTestFinished(async () => {
    await Promise.all(groups.map((group) => group.close()))
    client.close()
    await broker.close()
  })
  const shares = async () => {
    await Promise.all(groups.map((group) => group.refresh()))
    return groups.map((group) => ids.filter((id) => group.owns(id)))
  }
  const byHash = ['old', 'new'].map((name) =>
    ids.filter((id) => ownerOf(['old', 'new'], id) === name),
  )

  await expect.poll(shares).toEqual(byHash)
  declined = byHash[1]!.slice(0, 1)
  await expect.poll(shares).toEqual([ids, []])
  await groups[0].close()
  await expect.poll(async () => (await shares())[1]).toEqual(ids)
})
