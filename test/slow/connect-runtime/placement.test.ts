import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { ownerOf } from '../../../src/services/state/node-group.ts'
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
