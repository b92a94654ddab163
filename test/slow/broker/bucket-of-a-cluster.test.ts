import { describe, expect, it } from 'vitest'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { HOST } from '../../host.ts'
import { freePort } from '../../start-node.ts'
import { OFTEN, Site, type SiteNode } from '../../unit/broker/backup/site.ts'

const IDS = [1, 2, 3]

/** Starts three nodes that are brokers and controllers, on ports of their own. */
async function startNodes(site: Site, disk: MemoryDisk): Promise<SiteNode[]> {
  const voters = await Promise.all(IDS.map(async (id) => `${id}@${HOST}:${await freePort()}`))
  const start = (id: number, at: number) =>
    site.start({
      disk,
      directory: `/node-${id}`,
      settings: {
        'node.id': String(id),
        'process.roles': 'broker,controller',
        listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${voters[at]!.slice(2)}`,
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': voters.join(),
        'broker.heartbeat.interval.ms': '100',
        'broker.session.timeout.ms': '3000',
        'min.insync.replicas': '2',
        'ottla.remote.lease.ms': '2000',
      },
    })
  return Promise.all(IDS.map(start))
}

/** Each node leads one partition with a single replica, and one with three. */
async function withRecords() {
  const [site, disk] = [new Site(), new MemoryDisk()]
  const nodes = await startNodes(site, disk)
  const [first] = nodes as [SiteNode]
  for (const replicas of [1, 3]) {
    await first.ask(`topic create r${replicas} -p 3 -r ${replicas} -c remote.storage.enable=true`)
    for (const at of [0, 1, 2]) await first.ask(`produce r${replicas} --partition ${at} -v a`)
  }
  await first.ask('group seek billing -t r3 --to end')
  return { site, disk, nodes }
}

const leaseOf = ({ broker }: SiteNode) => broker.context.replicas.remoteLogs?.writer.lease.state

describe('three nodes', () => {
  it.each(['together', 'in turn'])('complete the bucket when they stop %s', async (how) => {
    const { site, nodes } = await withRecords()
    if (how === 'together') await Promise.all(nodes.map(({ broker }) => broker.stop()))
    else for (const { broker } of nodes) await broker.stop()
    const outcome = await site.restore(new MemoryDisk(), { isDryRun: true })
    const tiered = outcome.partitions.filter(({ source }) => source === 'tiered')
    expect(tiered.map(({ endOffset }) => endOffset)).toEqual(Array(6).fill(1))
    expect(outcome).toMatchObject({ lacking: [], groups: 1 })
    expect(
      nodes.flatMap((node) => node.said('warn')).filter((it) => /upload|backup/.test(it)),
    ).toEqual([])
    expect(site.keys(/stray/)).toEqual([])
    expect(`${site.bucket.get(site.keys(/lease/)[0]!)?.body}`).not.toContain('"directory":"')
  })

  it('hand over leadership while the bucket hangs', async () => {
    const { site, nodes } = await withRecords()
    const [first, second] = nodes as [SiteNode, SiteNode]
    site.bucket.outage = 'hang'
    const stopped = first.broker.stop()
    const leaders = () =>
      second.broker.context.metadata.current.topicsByName
        .get('r3')
        ?.partitions.map((it) => it.leaderId)
    await expect.poll(leaders, OFTEN).not.toContain(1)
    site.bucket.release()
    await stopped
    expect(first.said('info')).toContain('the bucket has all records of the tiered partitions')
  })

  it('keep out a copy of all of them, also while one of them is stopped', async () => {
    const { site, disk, nodes } = await withRecords()
    const image = disk.image()
    await nodes[2]!.broker.stop()
    const copies = await startNodes(site, new MemoryDisk(image))
    await expect.poll(() => copies.map(leaseOf), OFTEN).toEqual(Array(3).fill('locked out'))
    await copies[0]!.ask('topic delete r3')
    await Promise.all(copies.map(({ broker }) => broker.stop()))
    expect(copies.flatMap(({ changes }) => changes)).toEqual([])
    expect(nodes.slice(0, 2).map(leaseOf)).toEqual(['held', 'held'])
  })
})
