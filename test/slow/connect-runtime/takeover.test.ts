import { spawn } from 'node:child_process'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { ownerOf } from '../../../src/services/state/node-group.ts'
import { isAlive } from '../is-alive.ts'
import { connectNode } from './node.ts'
import { bundled, caller, numbersIn, upTo, workerScript } from './rig.ts'

const GROUP = 'ottla-connectors-standalone'
const ENDLESS = { 'connector.class': 'Numbers', count: '10000000', 'pause.ms': '5' }

it('writes each record once while workers hang and die', { timeout: 120_000 }, async () => {
  const broker = await startBroker()
  const settings = { 'group.min.session.timeout.ms': '1000' }
  const options = { servers: broker.bootstrapServers, script: await workerScript(), settings }
  const creator = await connectNode(options)
  await creator.connectors.create(caller, 'n', ENDLESS, 'STOPPED')
  const members = async () =>
    (await broker.waitForGroup(GROUP, 'Stable', { timeoutMs: 30_000 })).members
  await members()
  await creator.close()
  await broker.waitForGroup(GROUP, 'Empty', { timeoutMs: 30_000 })
  // It acts as a broker, and so leaves the connectors of workers to them.
  const { connectors, close } = await connectNode({ user: caller.user, ...options })
  /** By the names of the workers. Each has a process group, with the process of its connector. */
  const groups = new Map<string, number>()
  const spawned = new Set<number>()
  const signal = (worker: string, name: string) =>
    process.kill(-(groups.get(worker) ?? Number.NaN), name)
  onTestFinished(async () => {
    for (const pid of spawned) process.kill(-pid, 'SIGKILL')
    await close()
    await broker.close()
  })
  const command = [await bundled('node-process'), JSON.stringify(options)]
  for (const count of [1, 2]) {
    const { pid = Number.NaN } = spawn(process.execPath, command, {
      detached: true,
      stdio: 'inherit',
    })
    spawned.add(pid)
    await expect.poll(members).toHaveLength(count)
    const names = (await members()).map(({ groupInstanceId }) => groupInstanceId ?? '')
    groups.set(names.find((name) => !groups.has(name)) ?? '', pid)
  }
  const [job] = await broker.records('_ottla_connectors', { limit: 1 })
  const owner = ownerOf([...groups.keys()], String(job?.key).split('/')[1] ?? '') ?? ''
  const other = [...groups.keys()].find((name) => name !== owner) ?? ''
  const offset = async () => Number((await connectors.offsets(caller, 'n'))[0]?.offset['next'] ?? 0)
  async function worksOn(worker_id: string) {
    await expect
      .poll(() => connectors.describe(caller, 'n'))
      .toMatchObject({ tasks: [{ state: 'RUNNING', worker_id }] })
    await expect.poll(offset).toBeGreaterThan(await offset())
  }

  await connectors.resume(caller, 'n')
  await worksOn(owner)
  signal(owner, 'SIGSTOP')
  await worksOn(other)
  signal(owner, 'SIGCONT')
  await worksOn(owner)
  // Both write their statuses until they agree.
  const orphan = await vi.waitUntil(async () => {
    const { pid, connector } = await connectors.describe(caller, 'n')
    return connector.worker_id === owner && pid
  }, 30_000)
  process.kill(groups.get(owner) ?? Number.NaN, 'SIGKILL')
  spawned.delete(groups.get(owner) ?? 0)
  await expect.poll(() => isAlive(orphan)).toBe(false)
  await worksOn(other)

  await connectors.stop(caller, 'n')
  await expect
    .poll(async () => (await numbersIn(broker, 'numbers')).length - (await offset()))
    .toBe(0)
  const numbers = await numbersIn(broker, 'numbers')
  expect(numbers).toEqual(upTo(numbers.length))
})
