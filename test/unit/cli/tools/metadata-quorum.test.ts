import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HOST } from '../../../host.ts'
import { CLUSTER_ID, freePort, startNode } from '../../../start-node.ts'
import { tool } from './tool-run.ts'

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tool(['kafka-metadata-quorum', ...args])
  expect([code, stderr], args.join(' ')).toEqual([0, ''])
  return stdout
}

/** Returns the cells below the title of each column. */
async function replicas(...args: string[]): Promise<Record<string, string>[]> {
  const printed = await run('describe', '--replication', ...args)
  const [titles = [], ...rows] = printed.split('\n').map((line) => line.split('\t'))
  return rows
    .slice(0, -1)
    .map((cells) =>
      Object.fromEntries(titles.map((title, at) => [title.trim(), cells[at]!.trim()])),
    )
}

it('kafka-metadata-quorum describes the quorum and changes its voters', async () => {
  const [port, second] = [await freePort(), await freePort()]
  const place = `${HOST}:${port}`
  const node = (id: string, controllerPort: number) =>
    startNode({
      'node.id': id,
      'process.roles': 'broker,controller',
      'controller.quorum.bootstrap.servers': place,
      // On another address, since the system might otherwise choose a port of a controller.
      listeners: `CONTROLLER://${HOST}:${controllerPort},PLAINTEXT://127.0.0.1:0`,
    })
  const first = await node('1', port)
  const follower = await node('2', second)
  const [brokers, fromFollower] = [first, follower].map(({ listeners }) => {
    const open = listeners.find(({ name }) => name === 'PLAINTEXT')
    return ['--bootstrap-server', `127.0.0.1:${open?.port}`]
  }) as [string[], string[]]
  const controllers = ['--bootstrap-controller', `${HOST}:${second}`]

  await expect
    .poll(() => replicas(...brokers), { timeout: 30_000 })
    .toMatchObject([
      { NodeId: '1', Status: 'Leader', Lag: '0' },
      { NodeId: '2', Status: 'Observer', Lag: '0' },
    ])
  const cluster = await tool(['kafka-cluster', 'cluster-id', ...controllers])
  expect(cluster).toMatchObject({ code: 0, stdout: `Cluster ID: ${CLUSTER_ID}\n` })
  const endpoints = await tool(['kafka-cluster', 'list-endpoints', ...controllers])
  expect(endpoints.stdout).toMatch(/^1 +\S+ +\d+ +null +controller +$/m)
  const change = ['--alter', '--broker', '2', '--add-config', 'log.cleaner.threads=2']
  const changed = await tool(['kafka-configs', ...change, ...controllers])
  expect(changed).toMatchObject({ code: 0, stdout: 'Completed updating config for broker 2.\n' })
  const [leader, observer] = await replicas(...fromFollower, '--human-readable')
  expect(observer?.['LastFetchTimestamp']).toMatch(/^\d+ ms ago$/)

  const ids = [leader?.['DirectoryId'], observer?.['DirectoryId']]
  const folder = mkdtempSync(join(tmpdir(), 'ottla-quorum-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const config = join(folder, 'server.properties')
  writeFileSync(
    join(folder, 'meta.properties'),
    `version=1\ncluster.id=${CLUSTER_ID}\nnode.id=2\ndirectory.id=${ids[1]}\n`,
  )
  const listeners = `listeners=PLAINTEXT://:9092,CONTROLLER://${HOST}:${second}`
  writeFileSync(
    config,
    `node.id=2\nlog.dirs=${folder}\ncontroller.listener.names=CONTROLLER\n${listeners}\n`,
  )
  const added = `controller 2 with directory id ${ids[1]} and endpoints: CONTROLLER://${HOST}:${second}\n`
  const add = ['add-controller', '--command-config', config, ...brokers]
  expect(await run(...add, '--dry-run')).toMatch(/^Without --dry-run, controller 2 would be added /)
  expect(await run(...add)).toBe(`Added ${added}`)
  appendFileSync(config, 'listeners=CONTROLLER://:9093\n')
  expect(await run(...add, '--dry-run')).toContain(`CONTROLLER://${hostname()}:9093`)

  const voters = [port, second].map(
    (at, index) =>
      `{"id": ${index + 1}, "directoryId": "${ids[index]}", "endpoints": ["CONTROLLER://${HOST}:${at}"]}`,
  )
  expect((await run('describe', '--status', ...controllers)).split('\n')).toEqual([
    `ClusterId:              ${CLUSTER_ID}`,
    'LeaderId:               1',
    expect.stringMatching(/^LeaderEpoch: {12}\d+$/),
    expect.stringMatching(/^HighWatermark: {10}\d+$/),
    expect.stringMatching(/^MaxFollowerLag: {9}\d+$/),
    expect.stringMatching(/^MaxFollowerLagTimeMs: {3}-?\d+$/),
    `CurrentVoters:          [${voters.join(', ')}]`,
    'CurrentObservers:       []',
    '',
  ])

  const remove = ['remove-controller', '-i', '2', '-d', ids[1] ?? '', ...controllers]
  const removed = `KRaft controller 2 with directory id ${ids[1]}\n`
  expect(await run(...remove, '--dry-run')).toMatch(
    /^Without --dry-run, controller 2 .+ removed\.\n$/,
  )
  expect(await run(...remove)).toBe(`Removed ${removed}`)
  await expect.poll(() => replicas(...brokers)).toMatchObject([{}, { Status: 'Observer' }])
  const again = await tool(['kafka-metadata-quorum', ...remove])
  expect([again.code, again.stdout]).toEqual([1, ''])
  expect(again.stderr).toContain('VoterNotFoundException')
}, 60_000)
