import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import type { ClusterHealth } from '../../../../src/cli/local-cluster/cluster-health.ts'
import { ControllableNetwork } from '../../../../src/env/controllable/network.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { HOST } from '../../../host.ts'
import { freePort, startNode } from '../../../start-node.ts'
import { OttlaProcess } from '../process.ts'

let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-health-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
})

function ottla(...argv: string[]): OttlaProcess {
  const child = new OttlaProcess(argv, directory)
  onTestFinished(async () => {
    child.process.kill('SIGKILL')
    await child.end()
  })
  return child
}

async function probe(port: number, path: string): Promise<string> {
  const response = await fetch(`http://${HOST}:${port}${path}`)
  return `${response.status} ${await response.text()}`
}

describe('probes', () => {
  it('say that a node lives while it waits for its controllers, and when it has lost them', async () => {
    const [controllerPort, metrics, admin] = [await freePort(), await freePort(), await freePort()]
    const shared = [
      `controller.quorum.voters=1@${HOST}:${controllerPort}`,
      'controller.listener.names=CONTROLLER',
      'ottla.cluster.id=probed',
    ]
    const serve = (settings: string[], ...more: string[]) =>
      ottla(
        'serve',
        '--memory',
        ...[...shared, ...settings].map((each) => `--set=${each}`),
        ...more,
      )
    const broker = serve(
      ['node.id=2', 'process.roles=broker', `listeners=PLAINTEXT://${HOST}:0`],
      ...[`--set=ottla.metrics.port=${metrics}`, `--admin-port=${admin}`],
    )
    const waiting = '503 not ready: the node is starting: waiting for a quorum of controllers\n'
    for (const port of [metrics, admin]) {
      await expect.poll(() => probe(port, '/readyz')).toContain(waiting)
      expect(await probe(port, '/livez')).toBe('200 ok\n')
      expect(await probe(port, '/v1/status/ready')).toMatch(/^503 \{"status":"booting","reasons":/)
    }
    expect(await probe(metrics, '/metrics')).toContain(waiting)
    await expect.poll(() => probe(metrics, '/readyz')).toContain(`${HOST}:${controllerPort}`)
    // A request of a test waits for the broker.
    const clock = probe(admin, '/v1/test/clock')

    const controller = serve([
      'node.id=1',
      'process.roles=controller',
      `listeners=CONTROLLER://${HOST}:${controllerPort}`,
    ])
    await broker.ready()
    expect(await clock).toMatch(/^200 \{"nowMs"/)
    for (const port of [metrics, admin]) {
      await expect.poll(() => probe(port, '/readyz')).toBe('200 ok\n')
      expect(await probe(port, '/v1/status/ready')).toBe('200 {"status":"ready"}')
    }

    controller.process.kill('SIGKILL')
    for (const port of [metrics, admin]) {
      await expect
        .poll(() => probe(port, '/readyz'))
        .toContain('503 not ready: no contact with a quorum of controllers\n')
      expect(await probe(port, '/healthz')).toMatch(/^503/)
      expect(await probe(port, '/livez')).toBe('200 ok\n')
    }
    expect(await probe(metrics, '/metrics')).toMatch(/^200 # HELP/)
  })

  it('say that a broker is not ready while the controller fences it', async () => {
    const port = await freePort()
    const shared = {
      'controller.quorum.voters': `1@${HOST}:${port}`,
      'broker.session.timeout.ms': '1000',
      'broker.heartbeat.interval.ms': '100',
    }
    const controller = await startNode({
      ...shared,
      'node.id': '1',
      'process.roles': 'controller',
      listeners: `CONTROLLER://${HOST}:${port}`,
    })
    const network = new ControllableNetwork(new NodeNetwork({ logger: quietLogger }))
    const listeners = `PLAINTEXT://${HOST}:0`
    const settings = { ...shared, 'node.id': '2', 'process.roles': 'broker', listeners }
    const broker = await startNode(settings, { network })
    await expect.poll(() => broker.whyNotReady()).toEqual([])
    network.cut()
    await expect.poll(() => controller.context.metadata.current.brokers.get(2)?.fenced).toBe(true)
    expect(broker.whyNotReady().join()).toContain('fenced')
    expect(controller.whyNotReady()).toEqual([])
    network.heal()
    await expect.poll(() => broker.whyNotReady()).toEqual([])
    await broker.stop()
    expect(broker.whyNotReady()).toEqual(['the node is stopping'])
  })
})

it('ottla cluster status counts nodes that have joined, and fails without a quorum', async () => {
  const cluster = ottla('cluster', '--in-process', '--memory', '--host', HOST, '--base-port', '0')
  const [, first = ''] = await cluster.prints(/ready after \d+ ms: ([^,]+)/)
  const status = async () => {
    const { code, stdout } = await ottla('cluster', 'status', '-o', 'json').end()
    return { code, ...(JSON.parse(stdout) as ClusterHealth) }
  }
  expect((await ottla('topic', 'create', 't', '-p', '3', '-b', first).end()).code).toBe(0)
  await ottla('serve', '--join', first, '--port', '0', '--memory').ready()
  await expect.poll(status).toMatchObject({
    code: 0,
    health: 'healthy',
    reasons: [],
    brokers: { total: 4, inService: 4 },
    partitions: { total: 3, withoutLeader: 0, underReplicated: 0 },
    nodes: ['running', 'running', 'running', 'joined'].map((state) => ({ state })),
  })

  await ottla('cluster', 'kill', '2').end()
  await expect.poll(status).toMatchObject({
    code: 0,
    health: 'degraded',
    reasons: ['node 2 is stopped', '3 partitions under-replicated'],
  })

  await ottla('cluster', 'kill', '1').end()
  const { code, stdout } = await ottla('cluster', 'status').end()
  expect(stdout).toContain(`
  0 of 4 brokers in service · 1 topic · 3 partitions
  unavailable
  - no quorum: 1 of 3 controllers up, 2 needed
  - 3 partitions without a leader
`)
  expect(code).toBe(1)
}, 120_000)
