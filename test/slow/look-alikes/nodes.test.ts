import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { clientOf } from '../../unit/embed/billing.ts'
import { newAddress, newFolder, ottla, relayTo, serve, twoNodes } from './release.ts'

const adminOf = (address: string) => connected(clientOf({ brokers: [address] }).admin())
const producerOf = (address: string) => connected(clientOf({ brokers: [address] }).producer())
const on = (replicas: number[]) => [{ partition: 0, replicas }]

it('a node whose machine has slept applies retention while the other one is stopped', async () => {
  const sleeper = join(newFolder(), 'sleeper.cjs')
  writeFileSync(
    sleeper,
    `const { now } = Date; process.on('SIGUSR2', () => { Date.now = () => now() + 7_200_000 })`,
  )
  const quick = { 'log.retention.check.interval.ms': 200, 'log.initial.task.delay.ms': 0 }
  const [first, second] = await twoNodes(quick)
  const staying = await serve(first!, { NODE_OPTIONS: `--require ${sleeper}` })
  const stopping = await serve(second!)
  const address = staying.addresses[0]!
  const admin = await adminOf(address)
  const configEntries = [{ name: 'retention.ms', value: '3600000' }]
  const topic = { topic: 'orders', replicaAssignment: on([0]), configEntries }
  await admin.createTopics({ topics: [topic] })
  await ottla(address, 'produce orders --value tea')
  // This command makes the nodes compare their clocks.
  await ottla(address, 'cluster info')
  stopping.process.kill()
  await stopping.end()
  staying.process.kill('SIGUSR2')
  await expect.poll(() => admin.fetchTopicOffsets('orders')).toMatchObject([{ low: '1' }])
})

it('a scrape has the lag of a partition whose leader is busy for a second', async () => {
  const port = (await newAddress()).split(':')[1]
  const patient = { 'broker.session.timeout.ms': 20_000, 'offsets.topic.replication.factor': 1 }
  const [first, second] = await twoNodes(patient)
  const address = (await serve({ ...first, 'ottla.metrics.port': port })).addresses[0]!
  const admin = await adminOf(address)
  // The group's coordinator is created while node 0 is the only one.
  await admin.describeGroups(['billing'])
  const busy = await serve(second!)
  await admin.createTopics({ topics: [{ topic: 'orders', replicaAssignment: on([1]) }] })
  await ottla(address, 'produce orders --value tea')
  const partitions = [{ partition: 0, offset: '0' }]
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions })
  const scrape = async () => (await fetch(`http://${HOST}:${port}/metrics`)).text()
  const lag = /^kafka_consumergroup_lag\{.*billing.* 1$/m
  await expect.poll(scrape).toMatch(lag)
  busy.process.kill('SIGSTOP')
  setTimeout(() => busy.process.kill('SIGCONT'), 1_000)
  expect(lag.test(await scrape())).toBe(true)
})

it('a follower that waits long for records stays in sync while its leader changes its disks', async () => {
  const [first, second] = await twoNodes({ 'replica.fetch.wait.max.ms': 5_000 })
  const address = (await serve(first!)).addresses[0]!
  const log = newFolder()
  const follower = await serve({ ...second, 'log.dirs': log })
  const admin = await adminOf(address)
  const configEntries = [{ name: 'min.insync.replicas', value: '2' }]
  const topic = { topic: 'orders', replicaAssignment: on([0, 1]), configEntries }
  await admin.createTopics({ topics: [topic] })
  await ottla(address, 'produce orders --value tea')
  await ottla(address, 'config set --broker 1', `cordoned.log.dirs=${log}`)
  await ottla(address, 'produce orders --value gin')
  expect(follower.stdout).not.toMatch(/"level":(40|50|"warn"|"error")/)
})

it('a mirror whose source has restarted fetches little more than what is new', async () => {
  const [PARTITIONS, BATCH_BYTES] = [20, 300_000]
  const inner = await newAddress()
  const relay = await relayTo(inner)
  const settings = {
    listeners: `PLAINTEXT://${inner}`,
    'advertised.listeners': `PLAINTEXT://${relay.address}`,
    'log.dirs': newFolder(),
  }
  const source = await serve(settings)
  const copy = (await serve({ listeners: `PLAINTEXT://${await newAddress()}` })).addresses[0]!
  await ottla(inner, `topic create orders --partitions ${PARTITIONS}`)
  const producer = await producerOf(inner)
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const messages = [{ partition, value: randomBytes(BATCH_BYTES) }]
    await producer.send({ topic: 'orders', messages })
  }
  await ottla(copy, `mirror create m -s ${relay.address}`)
  const admin = await adminOf(copy)
  const copied = async () =>
    (await admin.fetchTopicOffsets('orders')).reduce((sum, { high }) => sum + Number(high), 0)
  await expect.poll(copied).toBe(PARTITIONS)
  source.process.kill()
  await source.end()
  relay.returnedBytes = 0
  await serve(settings)
  await ottla(inner, 'produce orders --value tea')
  await expect.poll(copied).toBe(PARTITIONS + 1)
  expect(relay.returnedBytes).toBeLessThan(4 * BATCH_BYTES)
})
