import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { reservedPorts } from '../../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { selfSigned } from '../../../../src/security/self-signed.ts'
import { brokersAt } from '../../../brokers-at.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { OttlaProcess } from '../process.ts'

const TIMEOUT_MS = 60_000

/** Writes the files, in which `%` stands for a dollar sign, and gives them free ports as P0, P1… */
async function project(files: Record<string, string>) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-compose-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(folder, name), text.replaceAll('%', '$'))
  }
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 5)
  const addresses = ports.map((port) => `${HOST}:${port}`)
  const variables = Object.fromEntries(addresses.map((address, index) => [`P${index}`, address]))
  const ottla = (...argv: string[]) => {
    const child = new OttlaProcess(argv, folder, variables)
    onTestFinished(async () => {
      child.process.kill('SIGKILL')
      await child.end()
    })
    return child
  }
  return { folder, addresses, ottla }
}

function clientAt(address = '', more: Partial<KafkaConfig> = {}): Kafka {
  const patient = { connectionTimeout: TIMEOUT_MS, logLevel: logLevel.NOTHING }
  return new Kafka({ brokers: [address], ...patient, ...more })
}

const SECURED = `
x-broker: &broker
  image: confluentinc/cp-kafka:7.6.1
  volumes: [".:/etc/kafka/secrets:ro", "./data:/var/lib/kafka/data"]
  environment:
    KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
    KAFKA_LISTENERS: IN://:1,OPEN://:2,SAFE://:3
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: IN:SSL,OPEN:PLAINTEXT,SAFE:SASL_SSL
    KAFKA_INTER_BROKER_LISTENER_NAME: IN
    KAFKA_SSL_KEYSTORE_FILENAME: store.pem
    KAFKA_SASL_ENABLED_MECHANISMS: PLAIN,SCRAM-SHA-512
    KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
    KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
    KAFKA_SUPER_USERS: User:ann;User:bob
services:
  one: {<<: *broker, ports: ["%P0:2", "%P1:3"]}
  two: {<<: *broker, ports: ["%P2:2", "%P3:3"]}
  registry: {image: confluentinc/cp-schema-registry, ports: ["%P4:8081"]}
  init:
    image: confluentinc/cp-kafka:7.6.1
    command: >
      sh -c "touch ran; kafka-topics --create --topic orders --partitions 2 --replication-factor 2;
      kafka-configs --alter --add-config SCRAM-SHA-512=[password=of-bob] --user bob;
      kafka-acls --add --allow-principal User:ANONYMOUS --operation Describe --topic open;
      kafka-acls --add --allow-principal User:ANONYMOUS --operation DescribeConfigs --cluster;
      kafka-topics --create --topic open;
      kafka-configs --alter --add-config producer_byte_rate=1000000 --client slow"
`
/** A program that prints its variables, and ends with its input. */
const WAITING = [
  process.execPath,
  '-e',
  'console.log(JSON.stringify(process.env)), process.stdin.resume()',
]

it(
  'ottla run starts a secured cluster and its registry, and leaves the folder alone',
  async () => {
    const { privateKey, certificate } = selfSigned([HOST], Date.now())
    const files = {
      'compose.yaml': SECURED,
      'jaas.conf': 'KafkaServer { x.PlainLoginModule required user_ann="of-ann"; };',
      'store.pem': `${privateKey}\n${certificate}`,
    }
    const { folder, addresses, ottla } = await project(files)
    const run = ottla('run', '--compose', 'compose.yaml', '--env', 'OWN', '--', ...WAITING)
    const got = JSON.parse((await run.prints(/.*\n/))[0])
    const servers = `${addresses[0]},${addresses[2]}`
    const registry = `http://${addresses[4]}`
    expect(got).toMatchObject({
      KAFKA_BROKERS: servers,
      OWN: servers,
      SCHEMA_REGISTRY_URL: registry,
    })

    const ssl = { ca: certificate }
    const ann = { mechanism: 'plain', username: 'ann', password: 'of-ann' } as const
    const bob = { mechanism: 'scram-sha-512', username: 'bob', password: 'of-bob' } as const
    const admin = await connected(clientAt(addresses[1], { ssl, sasl: ann }).admin())
    const [orders] = (await admin.fetchTopicMetadata({ topics: ['orders'] })).topics
    expect(orders?.partitions.map(({ isr }) => isr.toSorted())).toEqual(Array(2).fill([1001, 1002]))
    const producer = await connected(clientAt(addresses[3], { ssl, sasl: bob }).producer())
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    const asPlain = clientAt(addresses[3], {
      ssl,
      sasl: { ...bob, mechanism: 'plain' },
      retry: { retries: 0 },
    })
    await expect(asPlain.admin().connect()).rejects.toThrow(/authentication failed/i)
    const stranger = await connected(clientAt(addresses[0]).admin())
    expect(await stranger.listTopics()).toEqual(['open'])
    const describing = `kafka-configs --describe --client slow --bootstrap-server ${addresses[0]}`
    const { stdout } = await ottla(...describing.split(' ')).end()
    expect(stdout).toContain('producer_byte_rate=1000000')
    const post = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const body = JSON.stringify({ schema: '"int"' })
    const response = await fetch(`${registry}/subjects/s/versions`, { ...post, body })
    expect(await response.json()).toMatchObject({ id: 1 })

    run.process.stdin?.end()
    const { code, stderr } = await run.end()
    expect(code).toBe(0)
    expect(stderr).toContain('ottla: services left out: init\n')
    expect(stderr).toContain('ottla: topics from init: orders (2 partitions), open\n')
    expect(stderr).not.toMatch(/of-ann|of-bob|warning/)
    expect(readdirSync(folder).sort()).toEqual(Object.keys(files))
  },
  TIMEOUT_MS,
)

it.each([
  ['PLAINTEXT://:9092', ''],
  ['PLAINTEXT://0.0.0.0:9092', 'PLAINTEXT://localhost:9092'],
])(
  'all nodes with the listener %s name the published addresses',
  async (listeners, advertised) => {
    const { addresses, ottla } = await project({
      'compose.yaml': `x-broker: &broker
  image: confluentinc/cp-kafka:7.6.1
  environment:
    KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
    KAFKA_LISTENERS: ${listeners}
    ${advertised && `KAFKA_ADVERTISED_LISTENERS: ${advertised}`}
services:
  one: {<<: *broker, ports: ["%P0:9092"]}
  two: {<<: *broker, ports: ["%P1:9092"]}`,
    })
    await ottla('run', '--compose', 'compose.yaml', '--', ...WAITING).prints(/.*\n/)
    const ports = addresses.slice(0, 2).map((address) => Number(address.split(':')[1]))
    const [ofOne, ofTwo] = await Promise.all(ports.map((port) => brokersAt(port)))
    expect(ofOne.map(({ port }) => port)).toEqual(ports)
    expect(ofTwo).toEqual(ofOne)
  },
  TIMEOUT_MS,
)

it(
  'the registry and the creation of users do not count as clients',
  async () => {
    const { ottla } = await project({
      'compose.yaml': `services:
      r: {image: redpandadata/redpanda, ports: ["%P0:9092", "%P1:8081"], environment: [RP_BOOTSTRAP_USER=a:b]}`,
    })
    const { stderr } = await ottla(
      'run',
      '--compose',
      'compose.yaml',
      '--',
      process.execPath,
      '-e',
      '',
    ).end()
    expect(stderr).toContain('warning: no client connected')
  },
  TIMEOUT_MS,
)

it(
  "ottla cluster has the file's ids, and starts again on its data",
  async () => {
    const { addresses, ottla } = await project({
      'compose.yaml': `services:
      quorum:
        image: apache/kafka
        environment: [KAFKA_NODE_ID=7, KAFKA_PROCESS_ROLES=controller, "KAFKA_LISTENERS=CONTROLLER://:1"]
      broker:
        image: ottla
        ports: ["%P0:9092"]
        environment:
          KAFKA_NODE_ID: 3
          KAFKA_PROCESS_ROLES: broker
          KAFKA_CONTROLLER_QUORUM_VOTERS: 7@quorum:1
          KAFKA_CREATE_TOPICS: orders:1:1`,
      'other.yaml': 'services: {kafka: {image: apache/kafka}}',
    })
    const first = ottla('cluster', '--compose', 'compose.yaml')
    expect((await first.prints(/ready after \d+ ms: (\S+)/))[1]).toBe(addresses[0])
    const producer = await connected(
      clientAt(addresses[0]).producer({ allowAutoTopicCreation: false }),
    )
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    const status = JSON.parse((await ottla('cluster', 'status', '-o', 'json').end()).stdout)
    expect(status).toMatchObject({
      controllerId: 7,
      brokers: { total: 1 },
      nodes: [{ id: 7 }, { id: 3 }],
    })
    expect((await ottla('cluster', 'restart', '3').end()).stdout).toBe('node 3: restart done\n')
    first.process.kill()
    await first.end()

    const { stderr } = await ottla('cluster', '--compose', 'other.yaml').end()
    expect(stderr).toContain('belongs to a cluster with other nodes')
    await ottla('cluster', '--compose', 'compose.yaml', '--in-process').prints(/ready after/)
    const admin = await connected(clientAt(addresses[0]).admin())
    expect(await admin.fetchTopicOffsets('orders')).toMatchObject([{ high: '1' }])
  },
  TIMEOUT_MS,
)
