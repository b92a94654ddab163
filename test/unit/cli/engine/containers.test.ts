import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, it } from 'vitest'
import { brokersAt } from '../../../brokers-at.ts'
import { KRAFT, startEngine, WAITS } from './docker.ts'

const TOPICS = ['kafka-topics.sh', '--bootstrap-server', 'localhost:9093']
const REDPANDA = 'redpandadata/redpanda:v25.2.4'
const registryAt = (servers: string, network = 'shop') => ({
  image: 'confluentinc/cp-schema-registry:8.1.0',
  variables: {
    SCHEMA_REGISTRY_HOST_NAME: 'r',
    SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: servers,
  },
  ports: [8081],
  at: [network, 'registry'] as const,
})

describe('a container', () => {
  it('waits for its script, and serves when the upload is answered', async () => {
    const { docker, failures } = await startEngine()
    const waiting = await docker.run({ command: WAITS })
    expect(await waiting.logs()).toBe('waiting\n')
    // The module for Go uploads its script only once the published port takes a connection.
    expect(await text(connect(await waiting.port(), '127.0.0.1'))).toBe('')
    const kafka = await docker.kafka({ variables: { ...KRAFT, KAFKA_NUM_PARTITIONS: '3' } })
    expect(await kafka.logs()).toMatch(/^waiting\n(?!waiting)[\s\S]*RECOVERY to RUNNING/)
    const admin = await kafka.client()
    await admin.createTopics({ topics: [{ topic: 'orders' }] })
    expect((await admin.fetchTopicMetadata()).topics[0].partitions).toHaveLength(3)
    expect(await (await (await docker.kafka()).client()).listTopics()).toEqual([])
    expect(failures).toEqual([])
  })

  it('keeps its data and its port when it starts again, and leaves neither behind', async () => {
    const { docker } = await startEngine()
    const kafka = await docker.kafka()
    await kafka.exec(...TOPICS, '--create', '--topic', 'orders')
    for (const verbs of [['restart'], ['kill', 'start'], ['stop', 'start']]) {
      for (const verb of verbs) await kafka.do(verb)
      expect(await (await kafka.client()).listTopics()).toEqual(['orders'])
    }
    const admin = await kafka.client()
    await kafka.remove()
    await expect(admin.listTopics()).rejects.toThrow(/Connection error/)
    await expect(kafka.inspect()).rejects.toThrow(/^404 No such container/)
  })

  it('answers nobody while it is paused', async () => {
    const { docker } = await startEngine()
    const kafka = await docker.kafka()
    await kafka.do('pause')
    const impatient = await kafka.client({ requestTimeout: 100, enforceRequestTimeout: true })
    await expect(impatient.listTopics()).rejects.toThrow(/timed out/)
    await expect(kafka.exec('true')).rejects.toThrow(/^409 .* is paused/)
    await kafka.do('unpause')
    expect(await (await kafka.client()).listTopics()).toEqual([])
  })

  it('advertises its own name unless it is given an address, as in Docker', async () => {
    const { docker } = await startEngine()
    const kafka = await docker.run({ more: { Hostname: 'inner-name' } })
    const listed = await kafka.exec(
      'kafka-broker-api-versions',
      '--bootstrap-server=localhost:9092',
    )
    expect(listed.output).toMatch(/^inner-name:9092 \(id: 1 .* -> \(\n/)
  })

  it("of Apache's image has its defaults while no variable sets a key", async () => {
    const { docker } = await startEngine()
    const kafka = await docker.run({ variables: { KAFKA_HEAP_OPTS: '-Xmx256m' } })
    expect(await kafka.logs()).toContain('Kafka Server started')
  })

  it("listens at Kafka's default port if no script derives one from its address", async () => {
    const { docker } = await startEngine()
    const kafka = await docker.run({ image: 'ogunalp/kafka-native', variables: {}, command: WAITS })
    const address = `PLAINTEXT://localhost:${await kafka.port()}`
    await kafka.upload({ '/start.sh': `/work/kafka -Dkafka.advertised.listeners=${address}` })
    expect(await (await kafka.client()).listTopics()).toEqual([])
  })

  it('of Redpanda waits for the settings that follow its script', async () => {
    const { docker } = await startEngine()
    const command = ['-c', WAITS[2].replaceAll('/start', '/testcontainers_start')]
    const redpanda = await docker.run({
      image: REDPANDA,
      variables: {},
      command,
      more: { Entrypoint: ['sh'] },
    })
    await redpanda.upload({ '/testcontainers_start.sh': 'rpk redpanda start --smp=1' })
    const port = await redpanda.port()
    const yaml = `redpanda:
      kafka_api: [{name: a, address: 0.0.0.0, port: 9093}, {name: b, address: 0.0.0.0, port: 9092}]
      advertised_kafka_api: [{name: a, address: localhost, port: 9093}, {name: b, address: localhost, port: ${port}}]`
    await redpanda.upload({ '/etc/redpanda/redpanda.yaml': yaml })
    const created = await redpanda.exec('rpk', 'topic', 'create', 'orders', '-p', '2')
    expect(created).toEqual({ output: 'TOPIC  STATUS\norders  OK\n', code: 0 })
    expect((await redpanda.exec('rpk', 'topic', 'create', 'orders')).code).toBe(1)
    const { topics } = await (await redpanda.client()).fetchTopicMetadata()
    expect(topics).toMatchObject([{ name: 'orders', partitions: [{}, {}] }])
  })

  it('without a server exits with the status of its command', async () => {
    const { docker, failures } = await startEngine()
    const brief = await docker.run({ command: ['sh', '-c', 'echo "$KAFKA_NODE_ID" >&2; exit 3'] })
    expect([await brief.do('wait'), await brief.logs(), failures]).toEqual([
      { StatusCode: 3 },
      '1\n',
      [],
    ])
  })

  it('is healthy if its check passes', async () => {
    const { docker } = await startEngine()
    const healthOf = async (port: number) => {
      const more = { Healthcheck: { Test: ['CMD-SHELL', `nc -z localhost ${port} || exit 1`] } }
      return (await (await docker.kafka({ more })).inspect()).State.Health.Status
    }
    expect([await healthOf(9093), await healthOf(9099)]).toEqual(['healthy', 'unhealthy'])
  })
})

describe('exec', () => {
  it("runs Kafka's tools in a script, each once", async () => {
    const { docker } = await startEngine()
    const kafka = await docker.kafka({}, { '/tmp/lines': 'tea\ncake\n' })
    const on = '--bootstrap-server localhost:9093 --topic orders'
    const script = `kafka-topics --create ${on} && kafka-console-producer ${on} < /tmp/lines &&
      kafka-console-consumer ${on} --from-beginning --max-messages 2 2>/dev/null | tr a-z A-Z &&
      kafka-get-offsets ${on}; kafka-topics --create ${on} >/dev/null 2>&1`
    expect(await kafka.exec('bash', '-c', script)).toEqual({
      output: 'Created topic orders.\nTEA\nCAKE\norders:0:2\n',
      code: 1,
    })
  })

  it('ends with its container', async () => {
    const { docker } = await startEngine()
    const kafka = await docker.kafka()
    const group = ['--bootstrap-server', 'localhost:9093', '--group', 'billing']
    const reading = kafka.exec('kafka-console-consumer', ...group, '--topic', 'orders')
    const admin = await kafka.client()
    await expect.poll(async () => (await admin.listGroups()).groups).toHaveLength(1)
    await kafka.do('kill')
    expect((await reading).code).toBe(137)
  })

  it('tells an open port from one that is not there yet, and refuses one that never opens', async () => {
    const { docker } = await startEngine()
    const probe = (port: number) => ['/bin/sh', '-c', `nc -vz -w 1 localhost ${port}`]
    const waiting = await docker.run({ command: WAITS })
    expect((await waiting.exec(...probe(9092))).code).toBe(1)
    const kafka = await docker.kafka()
    expect((await kafka.exec(...probe(9092))).code).toBe(0)
    await expect(kafka.exec(...probe(9101))).rejects.toThrow(/^403 .*port 9101 .* is not served/)
  })
})

describe('a network', () => {
  it('lets a registry reach a broker by its alias, but not at the address for the host', async () => {
    const { docker, failures } = await startEngine()
    await docker.call('POST /networks/create', { Name: 'shop' })
    const kafka = await docker.kafka({ at: ['shop', 'kafka'] })
    const registry = await docker.run(registryAt('PLAINTEXT://kafka:9093'))
    const url = `http://localhost:${await registry.port(8081)}/subjects/orders-value/versions`
    const registered = await fetch(url, { method: 'POST', body: '{"schema":"\\"string\\""}' })
    expect([registered.status, failures]).toEqual([200, []])
    expect(await (await kafka.client()).listTopics()).toContain('_schemas')
    for (const servers of ['kafka:9092', `localhost:${await kafka.port()}`]) {
      await expect(docker.run(registryAt(servers))).rejects.toThrow(
        /^403 .*localhost is that container itself/,
      )
    }
  })

  it('has no names of another network, and the default one has none', async () => {
    const { docker } = await startEngine()
    for (const Name of ['shop', 'bank']) await docker.call('POST /networks/create', { Name })
    await docker.kafka({ at: ['shop', 'kafka'] })
    await docker.kafka({ at: ['bridge', 'plain'], more: { Hostname: 'plain' } })
    const reaches = async (network: string, host: string) => {
      const other = await docker.run({ command: ['sleep', 'infinity'], at: [network, 'other'] })
      return (await other.exec('nc', '-z', host, '9093')).code === 0
    }
    const tries = [
      await reaches('shop', 'kafka'),
      await reaches('bank', 'kafka'),
      await reaches('bridge', 'plain'),
    ]
    expect(tries).toEqual([true, false, false])
  })

  it('makes one cluster of three nodes that start one by one', { tags: 'system' }, async () => {
    const { docker } = await startEngine()
    await docker.call('POST /networks/create', { Name: 'shop' })
    const nodes = []
    for (const id of ['1', '2', '3']) {
      const voters = { KAFKA_CONTROLLER_QUORUM_VOTERS: '1@k1:9094,2@k2:9094,3@k3:9094' }
      nodes.push(
        await docker.kafka({
          variables: { ...KRAFT, ...voters, KAFKA_NODE_ID: id },
          at: ['shop', `k${id}`],
        }),
      )
    }
    for (const node of nodes)
      await expect.poll(() => node.logs(), { timeout: 30_000 }).toMatch(/RUNNING/)
    await expect
      .poll(async () => (await (await nodes[0].client()).describeCluster()).brokers)
      .toHaveLength(3)
    const brokers = await Promise.all(
      nodes.map(async (node, index) => ({ nodeId: index + 1, port: await node.port() })),
    )
    const told = async () => Promise.all(brokers.map(({ port }) => brokersAt(port, '127.0.0.1')))
    await expect.poll(told).toMatchObject([brokers, brokers, brokers])
    expect(new Set((await told()).map((each) => JSON.stringify(each))).size).toBe(1)
  })

  it('is listed and pruned only as the filters say', async () => {
    const { docker } = await startEngine()
    await docker.call('POST /networks/create', { Name: 'shop', Labels: { run: 'a' } })
    await docker.call('POST /networks/create', { Name: 'bank', Labels: { run: 'b' } })
    const filters = (value: object) => `filters=${encodeURIComponent(JSON.stringify(value))}`
    await docker.call(`POST /networks/prune?${filters({ label: { 'run=a': true } })}`)
    expect((await docker.call('GET /networks')).map((it) => it.Name)).toEqual([
      'bridge',
      'host',
      'bank',
    ])
    expect(await docker.call(`GET /networks?${filters({ name: ['^ba'] })}`)).toMatchObject([
      { Name: 'bank' },
    ])
    await expect(docker.call(`GET /networks?${filters({ scope: ['local'] })}`)).rejects.toThrow(
      /^403 .*filter scope/,
    )
  })
})
