import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { clusterClient } from '../../cluster-client.ts'
import { HOST } from '../../host.ts'
import { OttlaProcess } from '../cli/process.ts'
import { folderWith, longLines } from '../embed/init/files.ts'

const PATIENT = { timeout: 60_000 }
const FILES = {
  'init.yaml': `topics: [{ name: orders, partitions: 6 }]
records: [{ topic: orders, file: orders.txt }]`,
  'orders.txt': longLines(600).join('\n'),
}
const freePorts = (count: number) =>
  reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, count)

/** An application that asks for `orders` without a pause. Returns the partition counts it has got. */
function application(port: number): Set<number> {
  const counts = new Set<number>()
  let isOver = false
  const ask = async () => {
    const client = await clusterClient(`${HOST}:${port}`, { timeoutMs: 1 })
    try {
      const connection = await client.anyBroker()
      const request = { topics: [{ name: 'orders' }], allowAutoTopicCreation: true }
      while (!isOver) {
        const { topics } = await connection.request('Metadata', request)
        counts.add(topics[0].partitions.length)
      }
    } finally {
      client.close()
    }
  }
  const life = (async () => {
    while (!isOver) await Promise.allSettled([ask()])
  })()
  onTestFinished(async () => {
    isOver = true
    await life
  })
  return counts
}

async function expectOnlySix(counts: Set<number>) {
  await expect.poll(() => counts.size, PATIENT).toBeGreaterThan(0)
  expect([...counts]).toEqual([6])
}

describe(
  'a client that is there before the broker sees a topic only as it is declared',
  PATIENT,
  () => {
    it.each([
      'serve --memory --init init.yaml',
      'serve --memory --topic orders:6',
      `run --nodes 3 --init init.yaml`,
    ])('by ottla %s', async (line) => {
      const [port] = await freePorts(1)
      const counts = application(port)
      const program = line.startsWith('run')
        ? ['--', process.execPath, '-e', 'process.stdin.resume()']
        : []
      const ottla = new OttlaProcess(
        [...line.split(' '), `-p${port}`, `--host=${HOST}`, ...program],
        folderWith(FILES)(''),
      )
      onTestFinished(async () => void (ottla.process.kill() && (await ottla.end())))
      await expectOnlySix(counts)
    })

    it('by a Compose file, with a process for each node', async () => {
      const ports = await freePorts(3)
      const services = ports.map(
        (port, id) => `  k${id}:
    image: wurstmeister/kafka
    ports: ['${HOST}:${port}:9092']
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://${HOST}:${port}
      KAFKA_LISTENERS: PLAINTEXT://:9092
      KAFKA_CREATE_TOPICS: orders:6:3`,
      )
      const path = folderWith({ 'compose.yaml': ['services:', ...services].join('\n') })
      const counts = application(ports[1])
      const ottla = new OttlaProcess(['cluster', '--memory', '--compose', 'compose.yaml'], path(''))
      onTestFinished(async () => void (ottla.process.kill() && (await ottla.end())))
      await expectOnlySix(counts)
    })

    it.each([startBroker, startCluster])(
      'in the library, also across resets (%#)',
      async (start) => {
        const [port] = await freePorts(1)
        const counts = application(port)
        await using kafka = await start({ host: HOST, port, init: folderWith(FILES)('init.yaml') })
        for (let round = 0; round < 3; round++) await kafka.reset({ declared: true })
        await expectOnlySix(counts)
        expect(await kafka.records('orders')).toHaveLength(600)
      },
    )
  },
)

it('a node that waits for further brokers answers health checks meanwhile', PATIENT, async () => {
  const [port, ofQuorum] = await freePorts(2)
  const settings = [
    `listeners=PLAINTEXT://${HOST}:${port},CONTROLLER://${HOST}:${ofQuorum}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=1@${HOST}:${ofQuorum}`,
  ]
  const path = folderWith({
    'init.yaml': 'topics: [{ name: orders, partitions: 6, replicationFactor: 2 }]',
  })
  const serve = (...words: string[]) => {
    const ottla = new OttlaProcess(['serve', '--memory', ...words], path(''))
    onTestFinished(() => void ottla.process.kill('SIGKILL'))
  }
  const counts = application(port)
  serve('--init', 'init.yaml', ...settings.map((setting) => `--set=${setting}`))
  const client = await clusterClient(`${HOST}:${port}`, { timeoutMs: 25_000 })
  onTestFinished(() => client.close())
  const allTopics = () => client.send('Metadata', { topics: null })
  await expect.poll(allTopics, PATIENT).toMatchObject({ topics: [] })
  serve('--join', `${HOST}:${port}`, '-p0', `--host=${HOST}`)
  await expectOnlySix(counts)
})
