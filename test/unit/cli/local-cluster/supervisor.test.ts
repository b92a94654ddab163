import { describe, expect, it } from 'vitest'
import { healthOf } from '../../../../src/cli/local-cluster/cluster-health.ts'
import type {
  FromNode,
  NodeExit,
  NodeProcess,
  ToNode,
} from '../../../../src/cli/local-cluster/node-process.ts'
import { statusPage } from '../../../../src/cli/local-cluster/status-page.ts'
import { ClusterSupervisor } from '../../../../src/cli/local-cluster/supervisor.ts'
import { ActionRefused, actOn, type NodeAction } from '../../../../src/launch/node-actions.ts'

/** Simulates a process. */
class FakeProcess implements NodeProcess {
  readonly pid: number
  readonly told: ToNode[] = []
  readonly signals: string[] = []
  canPause = true
  readonly exited: Promise<NodeExit>
  readonly heard: (message: FromNode) => void
  #exit: (exit: NodeExit) => void = () => {}

  constructor(pid: number, heard: (message: FromNode) => void) {
    this.pid = pid
    this.heard = heard
    this.exited = new Promise((resolve) => {
      this.#exit = resolve
    })
  }

  tell(message: ToNode): void {
    this.told.push(message)
  }

  signal(name: string): boolean {
    if (name === 'SIGSTOP' && !this.canPause) return false
    this.signals.push(name)
    if (name === 'SIGKILL') this.#exit({ code: null, signal: name })
    if (name === 'SIGTERM') this.exit(0)
    return true
  }

  exit(code: number): void {
    this.#exit({ code, signal: null })
  }

  view(offset: number, controllerId: number): void {
    const numbers = { topics: 2, partitions: 6, inSync: { '0,1,2': 5 } }
    const leading = { 0: 2, 1: 3, '-1': 1 }
    const members = { voters: [0, 1, 2], brokers: [], whyNotReady: [] }
    const view = { controllerId, offset, leading, ...members, ...numbers }
    this.heard({ type: 'view', view })
  }
}

function cluster(count = 3) {
  const processes: FakeProcess[] = []
  const events: string[] = []
  const nodes = Array.from({ length: count }, (_, id) => ({
    id,
    host: '127.0.0.1',
    port: 9092 + id,
    controllerPort: 19092 + id,
    rack: `r${id}`,
  }))
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs }
  const supervisor = new ClusterSupervisor({
    clock,
    places: nodes,
    start: (nodeId, heard) => {
      const process = new FakeProcess(100 + processes.length, heard)
      processes[nodeId] = process
      return process
    },
    changed: (nodeId, what) => events.push(`${nodeId} ${what}`),
    told: (text) => events.push(text),
  })
  const ready = supervisor.start().catch((error: Error) => error.message)
  const act = (action: NodeAction, id: number) => actOn(supervisor.nodes, action, id)
  const states = () => supervisor.status.nodes.map(({ state }) => state)
  const allReady = () => {
    for (const process of processes) process.heard({ type: 'ready' })
  }
  return { supervisor, ready, act, processes, events, states, allReady, clock }
}

describe('ClusterSupervisor', () => {
  it('is ready when all nodes are ready', async () => {
    const { ready, processes, states } = cluster()
    expect(states()).toEqual(['starting', 'starting', 'starting'])
    processes[0]?.heard({ type: 'ready' })
    processes[2]?.heard({ type: 'ready' })
    expect(states()).toEqual(['running', 'starting', 'running'])
    processes[1]?.heard({ type: 'ready' })
    expect(await ready).toBeUndefined()
  })

  it('reports which node ended before it was ready', async () => {
    const { ready, processes } = cluster()
    processes[1]?.heard({ type: 'failed', text: 'no disk' })
    processes[1]?.exit(1)
    expect(await ready).toBe('node 1 ended with exit code 1 before it was ready: no disk')
  })

  it('says once for whom a node waits', async () => {
    const { supervisor, act, processes, events, allReady } = cluster()
    allReady()
    await act('kill', 1)
    await act('kill', 0)
    await act('restart', 0)
    const controller = (id: number) => `127.0.0.1:${19092 + id}`
    const former = 'its vote belongs to its former disk'
    for (let round = 0; round < 2; round++) {
      processes[0]?.heard({
        type: 'waiting',
        obstacles: [
          { controller: controller(1), hasAnswered: false, reason: 'ECONNREFUSED' },
          { controller: controller(2), hasAnswered: true, reason: former },
        ],
      })
    }
    expect(events.slice(7)).toEqual([
      '0 ended by SIGKILL',
      '0 starting',
      `0 waits for node 1 (stopped), node 2 (${former})`,
    ])
    expect(supervisor.status.nodes[0]?.waitsFor).toContain('node 1 (stopped)')
  })

  it('executes actions on each node', async () => {
    const { act, processes, events, states, allReady } = cluster()
    allReady()
    await act('pause', 0)
    await act('isolate', 1)
    await act('kill', 2)
    expect(states()).toEqual(['paused', 'isolated', 'stopped'])
    expect(processes[0]?.signals).toEqual(['SIGSTOP'])
    expect(processes[1]?.told).toEqual([{ type: 'isolate' }])
    expect(processes[2]?.signals).toEqual(['SIGKILL'])
    await act('resume', 0)
    await act('heal', 1)
    const restarted = act('restart', 2)
    await expect.poll(() => states()[2]).toBe('starting')
    processes[2]?.heard({ type: 'ready' })
    await restarted
    expect(states()).toEqual(['running', 'running', 'running'])
    expect(processes[1]?.told).toEqual([{ type: 'isolate' }, { type: 'heal' }])
    expect(events.slice(6)).toEqual([
      '0 paused',
      '1 isolated',
      '2 ended by SIGKILL',
      '0 resumed',
      '1 reconnected',
      '2 starting',
      '2 ready',
    ])
  })

  it('restarts a running or paused node', async () => {
    const { act, processes, events, allReady } = cluster()
    allReady()
    const before = processes[0]
    await act('pause', 0)
    const restarted = act('restart', 0).then(() => events.at(-1))
    await expect.poll(() => processes[0]).not.toBe(before)
    expect(before?.signals).toEqual(['SIGSTOP', 'SIGTERM', 'SIGCONT'])
    processes[0]?.heard({ type: 'ready' })
    expect(await restarted).toBe('0 ready')
  })

  it('starts only one process for two simultaneous restarts', async () => {
    const { act, processes, events, allReady } = cluster()
    allReady()
    const before = processes[0]
    const restarted = Promise.all([act('restart', 0), act('restart', 0)])
    await expect.poll(() => processes[0]).not.toBe(before)
    processes[0]?.exit(1)
    await expect(restarted).rejects.toThrow('node 0 does not start')
    expect(events.slice(6)).toEqual([
      '0 ended with exit code 0',
      '0 starting',
      '0 ended with exit code 1',
    ])
  })

  it('does not wait for a node that may need others to start', async () => {
    const { act, states, allReady } = cluster()
    allReady()
    for (const id of [0, 1, 2]) await act('kill', id)
    for (const id of [0, 1]) await act('restart', id)
    expect(states()).toEqual(['starting', 'starting', 'stopped'])
  })

  it('keeps a node isolated while it is paused', async () => {
    const { act, processes, states, allReady } = cluster()
    allReady()
    for (const action of ['isolate', 'pause', 'resume'] as const) await act(action, 1)
    expect(states()).toEqual(['running', 'isolated', 'running'])
    await act('heal', 1)
    expect(states()).toEqual(['running', 'running', 'running'])
    expect(processes[1]?.told).toEqual([{ type: 'isolate' }, { type: 'heal' }])
  })

  it('does not pause a node on a system that cannot', async () => {
    const { act, processes, states, allReady } = cluster()
    allReady()
    for (const process of processes) process.canPause = false
    await expect(act('pause', 1)).rejects.toThrow(
      new ActionRefused('node 1 cannot be paused; use isolate instead'),
    )
    expect(states()).toEqual(['running', 'running', 'running'])
  })

  it.each([
    ['kill', 9, 'there is no node 9; the nodes are 0, 1, 2'],
    ['resume', 0, 'node 0 is running'],
    ['heal', 0, 'node 0 is running'],
    ['pause', 1, 'node 1 is starting'],
    ['kill', 2, 'node 2 is not running'],
  ] as const)('refuses to %s node %i in an unsuitable state', async (action, id, message) => {
    const { act, processes } = cluster()
    processes[0]?.heard({ type: 'ready' })
    await act('kill', 2)
    await expect(act(action, id)).rejects.toThrow(new ActionRefused(message))
  })

  it('stops all nodes, and kills them when called again', async () => {
    const { supervisor, act, processes, states, allReady } = cluster()
    allReady()
    await act('pause', 1)
    await supervisor.stop()
    expect(states()).toEqual(['stopped', 'stopped', 'stopped'])
    expect(processes.map(({ signals }) => signals)).toEqual([
      ['SIGTERM'],
      ['SIGSTOP', 'SIGTERM', 'SIGCONT'],
      ['SIGTERM'],
    ])
    const other = cluster(1)
    other.allReady()
    const first = other.supervisor.stop()
    await other.supervisor.stop()
    await first
    expect(other.processes[0]?.signals).toEqual(['SIGTERM', 'SIGKILL'])
  })

  it('does not believe the last report of nodes that hang', () => {
    const { supervisor, processes, allReady, clock } = cluster()
    allReady()
    for (const process of processes) process.view(10, 1)
    clock.nowMs += 3_001
    processes[0]?.view(10, -1)
    const { health, reasons, controllerId } = healthOf(supervisor.status)
    expect([health, controllerId]).toEqual(['unavailable', null])
    expect(reasons[0]).toBe('no quorum: 1 of 3 controllers up, 2 needed')
    expect(reasons).toContain('node 2 does not answer')
  })

  it('shows the latest view of all running nodes', async () => {
    const { supervisor, act, processes, allReady } = cluster()
    const plain = { bold: String, dim: String, accent: String }
    expect(statusPage(plain, healthOf(supervisor.status), [])).toContain('node 0 is starting')
    allReady()
    processes[0]?.view(10, 0)
    processes[1]?.view(20, 1)
    expect(supervisor.status.view?.offset).toBe(20)
    expect(statusPage(plain, healthOf(supervisor.status), ['node 2 ended'])).toBe(`
  node  address         rack  state    leads
  0     127.0.0.1:9092  r0    running  2
  1     127.0.0.1:9093  r1    running  3      controller
  2     127.0.0.1:9094  r2    running  0

  3 of 3 brokers in service · 2 topics · 6 partitions
  unavailable
  - 1 partition without a leader
  - 1 partition under-replicated

  node 2 ended
`)
    await act('isolate', 1)
    expect(supervisor.status.view?.offset).toBe(10)
    for (const node of [0, 1, 2]) await act('kill', node)
    expect(statusPage(plain, healthOf(supervisor.status), [])).toContain('no node is running')
  })
})
