import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { shareFamilies } from '../../../../src/broker/metrics/group-families.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { oneBroker, Side } from '../../mirror/side.ts'
import { all, ShareClient } from './share-client.ts'

const ENABLE = 'errors.deadletterqueue.group.enable'
const GROUP =
  'errors.deadletterqueue.topic.name=dead errors.deadletterqueue.copy.record.enable=true share.auto.offset.reset=earliest'

/** Rejects three records, of which the second has no key. */
async function rejectThree(side: Side, port: number) {
  await side.must(`config set -g billing ${GROUP}`)
  const member = await ShareClient.join(port, 'a', 'billing', 'orders')
  await member.produceWithKey('one', '1')
  await member.produce('2')
  await member.produceWithKey('three', '3')
  await expect.poll(async () => (await member.fetch()).acquired).not.toEqual([])
  await member.acknowledge([all('reject', 0, 2)])
  return member
}

const statusOf = async (side: Side) => (await side.ottla('group describe billing')).stdout

it.each([
  [
    'is missing',
    undefined,
    'does not exist',
    'POLICY_VIOLATION',
    `topic create dead -c ${ENABLE}=true`,
  ],
  [
    'lacks its setting',
    {},
    `lacks the setting ${ENABLE}`,
    'POLICY_VIOLATION',
    `config set -t dead ${ENABLE}=true`,
  ],
  [
    'needs keys',
    { [ENABLE]: 'true', 'cleanup.policy': 'compact' },
    'key',
    'INVALID_RECORD',
    'config set -t dead cleanup.policy=delete',
  ],
  [
    'takes only tiny records',
    { [ENABLE]: 'true', 'max.message.bytes': '80' },
    'max.message.bytes',
    'MESSAGE_TOO_LARGE',
    'config set -t dead max.message.bytes=10000',
  ],
])(
  'records wait while the dead-letter topic %s, and say so',
  async (_, configs, cause, error, remedy) => {
    const side = await oneBroker()
    await side.create('orders')
    if (configs) await side.create('dead', 1, configs)
    const member = await rejectThree(side, side.broker().port)
    await expect
      .poll(() => statusOf(side))
      .toMatch(new RegExp(`orders-0, 3 records wait for the dead-letter topic dead: .*${cause}`))
    const samples = () => [...shareFamilies(side.broker().context).at(-1)!.samples]
    const labels = {
      consumergroup: 'billing',
      topic: 'orders',
      partition: 0,
      dead_letter_topic: 'dead',
      error,
    }
    expect(samples()).toEqual([{ value: 3, labels }])
    expect(await member.progress()).toEqual([0, 3])
    await side.must(remedy)
    await expect.poll(() => member.progress()).toEqual([3, 0])
    expect((await side.ottla('consume dead --from start --exit')).stdout).toBe('1\n2\n3\n')
    expect(await statusOf(side)).not.toContain('problem')
    expect(samples()).toEqual([])
  },
)

it('waiting records outlive a restart, and are dropped when the group names no topic', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ottla-dead-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const before = await startBroker({ topics: ['orders'], storage: { dir } })
  await rejectThree(await Side.at(before.bootstrapServers), before.port)
  await before.close()
  await using broker = await startBroker({ storage: { dir } })
  const side = await Side.at(broker.bootstrapServers)
  await expect.poll(() => statusOf(side)).toContain('3 records wait')
  await side.must('config set -g billing errors.deadletterqueue.topic.name=')
  await expect.poll(() => statusOf(side)).toMatch(/lag +0/)
})

it('the coordinator asks the leader of each partition what it waits for', async () => {
  await using cluster = await startCluster({ topics: ['orders'] })
  const side = await Side.at(cluster.bootstrapServers)
  const { port } = (await side.client.coordinator('billing')).endpoint
  const coordinator = cluster.nodes.find((node) => node.bootstrapServers.endsWith(`:${port}`))!
  await cluster.moveLeader('orders', 0, coordinator.id)
  const other = cluster.nodes.find((node) => node !== coordinator)!
  const member = await rejectThree(side, port)
  await cluster.moveLeader('orders', 0, other)
  await expect.poll(() => statusOf(side)).toContain('3 records wait')
  expect(await member.progress()).toEqual([0, 3])
})
