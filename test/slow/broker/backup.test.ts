import { expect, it } from 'vitest'
import { packBatches } from '../../../src/broker/backup/batches.ts'
import type { Layout } from '../../../src/cli/restore/restore-options.ts'
import { committedOffsets } from '../../../src/client/committed-offsets.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { TimeBudget } from '../../../src/env/time-budget.ts'
import { HOST } from '../../host.ts'
import { freePort } from '../../start-node.ts'
import { OFTEN, Site, type SiteNode, TIERED } from '../../unit/broker/backup/site.ts'
import { ManualClock } from '../../unit/manual-clock.ts'

const CONTROLLER = 9
const layout: Layout = { brokerIds: [1, 2, 3], controllerIds: [CONTROLLER], isCluster: true }

/** Starts a controller and three brokers, and returns the brokers. */
async function startNodes(site: Site, disk: MemoryDisk): Promise<SiteNode[]> {
  const voter = `${HOST}:${await freePort()}`
  const start = (id: number) =>
    site.start({
      disk,
      directory: `/data/node-${id}/data`,
      // A restore fills only the first, and the others must not count as a loss.
      others: [`/second-${id}`],
      settings: {
        'node.id': String(id),
        'process.roles': id === CONTROLLER ? 'controller' : 'broker',
        listeners: id === CONTROLLER ? `CONTROLLER://${voter}` : `PLAINTEXT://${HOST}:0`,
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': `${CONTROLLER}@${voter}`,
        'broker.heartbeat.interval.ms': '100',
        'ottla.remote.backup.interval.ms': '100',
        // With it, a broker that did not stop cleanly may have lost records.
        'ottla.flush.policy': 'os',
        'min.insync.replicas': '2',
      },
    })
  return (await Promise.all([CONTROLLER, ...layout.brokerIds].map(start))).slice(1)
}

it('the backup goes on when its writers leave, and restores brokers with a separate controller', async () => {
  const site = new Site()
  const nodes = await startNodes(site, new MemoryDisk())
  const outcome = () => site.restore(new MemoryDisk(), { isDryRun: true }).catch(() => undefined)
  await nodes[0]!.ask(`topic create events -r 3 ${TIERED}`)
  await nodes[0]!.write('events', 'a', 'b', 'c')
  await nodes[0]!.tiered('events', 2)
  await nodes[0]!.ask('group seek billing -t events --to 1')
  await expect.poll(outcome, OFTEN).toMatchObject({ groups: 1 })

  const { controller, metadata } = nodes[0]!.broker.context
  const { leaderId } = metadata.current.topicsByName.get('__consumer_offsets')!.partitions[0]!
  const last = nodes.findLast(({ broker }) => ![1, leaderId].includes(broker.context.brokerId))!
  expect(controller.isActive).toBe(false)
  await last.ask('config set -t __consumer_offsets min.insync.replicas=1')
  for (const node of nodes) if (node !== last) await node.broker.stop()
  await last.ask('user create ann -p secret')
  await last.ask('group seek shipping -t events --to 2')
  await expect.poll(outcome, OFTEN).toMatchObject({ users: 1, groups: 2 })

  const disk = new MemoryDisk()
  await site.restore(disk, { layout })
  const restored = await startNodes(site, disk)
  const [node] = restored
  await node!.write('events', 'd')
  expect(await node!.read('events')).toEqual(['a', 'b', 'd'])
  expect(await committedOffsets(node!.client, 'shipping')).toMatchObject([{ offset: 2 }])
  const inSync = () =>
    node!.broker.context.metadata.current.topicsByName.get('events')?.partitions[0]?.inSyncReplicas
  await expect.poll(inSync, OFTEN).toHaveLength(3)
  expect(
    restored.flatMap(({ log }) => log).filter(({ message }) => /unclean/.test(message)),
  ).toEqual([])
})

it('a restore names the mirrors that it lacks, and their topics take writes', async () => {
  const site = new Site()
  const source = await new Site().start({ settings: { 'ottla.cluster.id': 'source' } })
  await source.ask(`topic create events ${TIERED}`)
  await source.write('events', 'a', 'b')
  const old = await site.start()
  await old.ask(`mirror create west -s ${source.address}`)
  await expect.poll(() => old.tiered('events', 1).then(() => true), OFTEN).toBe(true)
  await old.broker.stop('alone')

  const { node, outcome } = await site.restored()
  expect(outcome.lacking).toContainEqual(expect.stringContaining('the mirror west: '))
  await node.write('events', 'own')
  expect(await node.read('events')).toEqual(['a', 'own'])
})

it('refuses more than 256 MiB', async () => {
  const records = Array(3).fill({ key: null, value: Buffer.alloc(86 << 20) })
  const budget = new TimeBudget(new ManualClock())
  await expect(packBatches('t-0', records, budget)).rejects.toThrow('t-0 has more than 256 MiB')
})
