import { equal, match } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { until, within } from '../servers/until.ts'
import { type Container, clientOf, docker, read, withContainers, writeAndRead } from './docker.ts'
import { image } from './images.ts'

const network = `ottla-nodes-${process.pid}`

/** Tests the services of Compose files with three nodes, for Redpanda and for ZooKeeper. */
export async function severalNodes(): Promise<void> {
  await docker('network', 'create', network)
  // Together, since the second mostly waits.
  await Promise.all([
    check('restart', 'three nodes with the seeds of Redpanda form one cluster', redpanda),
    check('network', 'brokers that share a ZooKeeper stop with lines that work', zooKeeper),
  ])
  await docker('network', 'rm', network)
}

function service(name: string, port: number): string[] {
  return ['--network', network, '--network-alias', name, '--publish', `${port}:${port}`]
}

/** As in Redpanda's quickstart: no ids, and no seeds for the first node, which starts last here. */
async function redpanda(): Promise<void> {
  const volumes = await Promise.all([0, 1, 2].map(() => docker('volume', 'create')))
  const nodes = [2, 1, 0].map((number) => {
    const [name, port] = [`redpanda-${number}`, 19_092 + number]
    return [
      ...service(name, port),
      ...['--volume', `${volumes[number]}:/var/lib/redpanda/data`, image, 'redpanda', 'start'],
      `--kafka-addr internal://0.0.0.0:9092,external://0.0.0.0:${port}`,
      `--advertise-kafka-addr internal://${name}:9092,external://localhost:${port}`,
      `--rpc-addr ${name}:33145 --advertise-rpc-addr ${name}:33145`,
      number === 0 ? '' : '--seeds redpanda-0:33145',
    ]
  })
  const ready = (containers: readonly Container[]) =>
    Promise.all(containers.map((each) => each.says('Successfully started Redpanda!')))
  await withContainers(nodes, async (containers) => {
    await ready(containers)
    await requireThreeReplicas('localhost:19092')
    await writeAndRead('localhost:19093')
    for (const joined of containers.slice(0, 2)) await joined.says('is now a voter')
  })
  // New containers on the same volumes.
  await withContainers(nodes, async (containers) => {
    await ready(containers)
    await read('localhost:19094', 'orders')
    const topic = await containers[0]?.execute('kafka-topics', '--describe', '--topic', 'orders')
    match(topic ?? '', /Replicas: \d,\d,\d/)
  })
  await docker('volume', 'rm', ...volumes)
}

/** Creates the topic `orders` on the brokers that are there. */
async function requireThreeReplicas(address: string): Promise<void> {
  const admin = clientOf(address).admin()
  try {
    await until('three brokers', async () => (await admin.describeCluster()).brokers.length === 3)
    await admin.createTopics({ topics: [{ topic: 'orders', replicationFactor: 3 }] })
    const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] })
    equal(topics[0]?.partitions[0]?.isr.length, 3)
  } finally {
    await admin.disconnect()
  }
}

/** Nothing but the real ZooKeeper tells these brokers from single ones. */
async function zooKeeper(): Promise<void> {
  const format = '{{(index .IPAM.Config 0).Gateway}}'
  const host = await docker('network', 'inspect', '--format', format, network)
  const broker = (id: number, chroot = '', lines: readonly string[] = []) => [
    ...service(`kafka${id}`, 19_191 + id),
    ...[
      `KAFKA_BROKER_ID=${id}`,
      `KAFKA_ZOOKEEPER_CONNECT=${host}:22181${chroot}`,
      `KAFKA_ADVERTISED_LISTENERS=INSIDE://kafka${id}:9092,OUTSIDE://localhost:${19_191 + id}`,
      'KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1',
      ...lines,
    ].flatMap((variable) => ['--env', variable]),
    image,
  ]
  const folder = mkdtempSync(join(tmpdir(), 'ottla-zookeeper-'))
  const settings = `tickTime=2000\ndataDir=${folder}\nclientPortAddress=${host}\nclientPort=22181\n`
  writeFileSync(join(folder, 'zoo.cfg'), settings)
  const server = new Command('java', [
    ...['-Dzookeeper.admin.enableServer=false', '-cp', `${process.env['ZOOKEEPER_JARS']}/*`],
    ...['org.apache.zookeeper.server.ZooKeeperServerMain', join(folder, 'zoo.cfg')],
  ])
  const brokers = [broker(1), broker(2), broker(3), broker(4, '/single')]
  const lines = await withContainers(brokers, async ([, second, , single]) => {
    equal(await within('its end', docker('wait', second?.id ?? '')), '1')
    await single?.says('Kafka Server started')
    const log = await docker('logs', second?.id ?? '')
    match(log, /one of 3 that share the ZooKeeper/)
    return [...log.matchAll(/^ {2}(KAFKA_\w+): (\S+)/gm)].map((line) => `${line[1]}=${line[2]}`)
  }).finally(() => server.end().then(() => rmSync(folder, { recursive: true })))
  const linesOf = (id: number) =>
    lines.map((line) => line.replace('ID=2', `ID=${id}`).replace(':19193', `:${19_191 + id}`))
  await withContainers(
    [1, 2, 3].map((id) => broker(id, '', linesOf(id))),
    () => requireThreeReplicas('localhost:19192'),
  )
}
