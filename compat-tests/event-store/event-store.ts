// Conditional appends of stock clients on three nodes, while leaders are killed and answers dropped.
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until, within } from '../servers/until.ts'
import { Counters, checkChains, misreported, type StoredCount } from './counters.ts'
import { Proxies } from './proxies.ts'
import { javaSender, kafkajsSender, librdkafkaSender, type Sender } from './senders.ts'

const { kills } = parseArgs({ options: { kills: { type: 'string', default: '2' } } }).values
const KEYS = Array.from({ length: 24 }, (_, index) => `counter-${index}`)
const DROPPED_SHARE = 0.08
/** Writes that each producer must complete before the next fault. */
const STEP = 3

const httpPorts = await Promise.all([freePort(), freePort(), freePort()])
const gateways = httpPorts.map((port) => `http://127.0.0.1:${port}`)
const cluster = await startCluster(
  {},
  { settingsOf: (id) => ({ 'ottla.http.port': String(httpPorts[id - 1]) }) },
)
const proxies = new Proxies()
await proxies.listen(cluster.nodes.map(({ process }) => Number(process.address.split(':')[1])))
const clients = {
  java: javaSender(proxies.address),
  librdkafka: librdkafkaSender(proxies.address),
  kafkajs: kafkajsSender(proxies.address),
}
print({ client: 'conditional appends of Java, librdkafka and kafkajs', version: kafkaVersion })

const patient = ['-b', cluster.address, '-X', 'default.api.timeout.ms=60000']
const ottla = async (...words: string[]) =>
  (await run(process.execPath, [ottlaMain, ...words, ...patient])).stdout.toString()
const retry = { retries: 100, maxRetryTime: 300 }
const brokers = cluster.address.split(',')
const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry }).admin()
await admin.connect()
const configEntries = [{ name: 'ottla.key.index', value: 'true' }]
const topics = ['counters', 'refusals'].map((topic) => ({ topic, numPartitions: 3, configEntries }))
const limit = { name: 'ottla.key.index.max.keys', value: '1' }
topics.push({ topic: 'full', numPartitions: 1, configEntries: [...configEntries, limit] })
await admin.createTopics({ topics, timeout: 60_000, waitForLeaders: true })
const counters = new Counters('counters', KEYS, gateways)

async function partitions() {
  return (await admin.fetchTopicMetadata({ topics: ['counters'] })).topics[0]?.partitions ?? []
}

async function committed(topic: string) {
  const lines = await ottla('consume', topic, '--from', 'start', '--committed', '-e', '-o', 'json')
  return lines.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)))
}

/** Java's partitioner puts `a` into partition 1 of 3, and librdkafka's default into partition 0. */
const REFUSALS = [
  [{ key: 'a', expected: '41' }, /current offset of the key is -1/],
  [{ key: 'a', expected: 'forty' }, /ottla-expected-offset/],
  [{ key: null, expected: '-1' }, /key/],
  [{ key: 'a', expected: '-1', partition: 2 }, /partition/],
] as const

await check(
  'produce',
  'a conflict, a bad header, no key or a wrong partition is refused',
  async () => {
    const refuse = async (name: string, sender: Sender) => {
      for (const [fields, reason] of REFUSALS) {
        const write = { producer: name, topic: 'refusals', value: name, ...fields }
        const outcome = await sender.send(write)
        console.error(name, JSON.stringify(fields), outcome)
        ok(outcome.kind === 'refused', JSON.stringify([write, outcome]))
        // Only Java shows the broker's message.
        match(outcome.message, name === 'java' ? reason : /^INVALID_RECORD/)
      }
    }
    const all = Object.entries(clients).map(([name, sender]) => refuse(name, sender))
    await within('the refusals', Promise.all(all))
    const write = { producer: 'crc32', topic: 'refusals', key: 'a', expected: '-1', value: 'v' }
    equal((await clients.librdkafka.send(write)).kind, 'refused')
    deepEqual(await committed('refusals'), [])
  },
)

await check('produce', 'an index at its limit refuses new keys, and takes known ones', async () => {
  const write = (producer: string, key: string, expected: number) => {
    return { producer, topic: 'full', key, expected: String(expected), value: producer }
  }
  let offset = -1
  for (const [name, sender] of Object.entries(clients)) {
    const known = await within('a write', sender.send(write(name, 'first', offset)))
    deepEqual(known, { kind: 'stored', offset: ++offset })
    const outcome = await within('a write', sender.send(write(name, 'second', -1)))
    ok(outcome.kind === 'refused', JSON.stringify(outcome))
    match(outcome.message, name === 'java' ? /ottla.key.index.max.keys/ : /^INVALID_RECORD/)
  }
  equal((await committed('full')).length, 3)
})

await check('idempotence', 'the retry of a success is no conflict, if idempotent', async () => {
  const toDrop = new Set<string>()
  proxies.drops = (clientId) => toDrop.delete(clientId)
  let count = 0
  const retried = async (producer: string, sender: Sender) => {
    const key = `retried-${count++}`
    toDrop.add(producer)
    const { kind } = await sender.send({
      producer,
      topic: 'refusals',
      key,
      expected: '-1',
      value: 'v',
    })
    const { records } = await counters.get(`/v1/topics/refusals/keys/${key}?history`)
    deepEqual([toDrop.has(producer), Array.isArray(records) && records.length], [false, 1])
    return kind
  }
  const all = Object.entries(clients).map(async ([name, sender]) => {
    deepEqual([name, await retried(name, sender)], [name, 'stored'])
    // The dropped answer may have been an error, after which the retry is a first success.
    const isConflict = async () => (await retried(`${name}-plain`, sender)) === 'refused'
    await until(`${name} without idempotence reports a conflict`, isConflict)
  })
  await within('the retries', Promise.all(all), 120_000)
})

/** Writers with the same name share a producer, and so its batches. */
const WRITERS = [
  [clients.java, ['java', 'java', 'java', 'java-commit', 'java-abort']],
  [clients.librdkafka, ['librdkafka-1', 'librdkafka-2', ...Array(3).fill('librdkafka-shared')]],
  [clients.kafkajs, ['kafkajs-1', 'kafkajs-2', 'kafkajs-plain']],
] as const
const producers = [...new Set(WRITERS.flatMap(([, names]) => names))]
const dropped = new Set<string>()
let records: StoredCount[] = []

async function goOn(when: string): Promise<void> {
  const done = (producer: string) => counters.countOf(producer, 'stored', 'aborted')
  const goals = producers.map((producer) => [producer, done(producer) + STEP] as const)
  for (const [producer, goal] of goals) {
    await until(`${producer} goes on ${when}`, () => done(producer) >= goal, 120_000)
  }
}

await check('restart', 'writers go on while leaders are killed and answers dropped', async () => {
  proxies.drops = (clientId) => {
    // On a busy machine a producer writes too seldom to leave its first loss to chance.
    const isFirst = !dropped.has(clientId)
    dropped.add(clientId)
    return isFirst || Math.random() < DROPPED_SHARE
  }
  for (const [sender, names] of WRITERS) for (const name of names) counters.addWriter(sender, name)
  try {
    await goOn('at first')
    for (let kill = 0; kill < Number(kills); kill++) {
      const inSync = await until('all replicas are in sync', async () => {
        const all = await partitions().catch(() => [])
        return all.length > 0 && all.every(({ isr }) => isr.length === 3) && all
      })
      const { leader } = inSync[kill % inSync.length] ?? {}
      const node = cluster.nodes.find(({ id }) => id === leader)
      ok(node !== undefined)
      await node.process.kill()
      await until('each partition has a leader again', async () => {
        const all = await partitions().catch(() => [])
        return all.length > 0 && all.every((each) => ![-1, leader].includes(each.leader))
      })
      await goOn(`without node ${node.id}`)
      await node.process.start()
    }
    deepEqual(dropped, new Set(producers))
    await until('writers have had conflicts', () => counters.countOf('java', 'refused') > 0)
  } finally {
    proxies.drops = () => false
    await within('the writers end', counters.end(), 120_000)
  }
})

await check(
  'transactions',
  'each key has one chain: all acknowledged, nothing refused',
  async () => {
    const { attempts } = counters
    const acknowledged = attempts.filter(({ outcome }) => outcome.kind === 'stored')
    // The markers of the last transactions may be on their way.
    await until(
      'the last commit is visible',
      async () => {
        records = (await committed('counters')).map(({ key, offset, headers, value }) => {
          return { key, offset, expected: headers['ottla-expected-offset'], ...JSON.parse(value) }
        })
        return misreported(acknowledged, records).length === 0
      },
      20_000,
    ).catch(() => undefined)
    for (const producer of producers) {
      const kinds = ['stored', 'refused', 'aborted', 'duplicate', 'unknown'] as const
      console.error(producer, ...kinds.map((kind) => `${kind} ${counters.countOf(producer, kind)}`))
    }
    checkChains(records)
    const wrong = misreported(attempts, records)
    // Without idempotence, the retry of a success is refused. It is still stored only once.
    const excused = ({ producer, outcome }: (typeof wrong)[number]) =>
      producer.includes('plain') && outcome.kind === 'refused'
    deepEqual(
      wrong.filter((each) => !excused(each)),
      [],
    )
    ok(records.length >= producers.length * STEP)
  },
)

await check('consume', 'reading by key gives the same chains', async () => {
  for (const key of KEYS) {
    const page = await counters.get(`/v1/topics/counters/keys/${key}?history&limit=10000`)
    const offsets = records.filter((record) => record.key === key).map(({ offset }) => offset)
    const found = Array.isArray(page['records']) ? page['records'] : []
    deepEqual([key, found.map(({ offset }) => offset)], [key, offsets])
    equal(page.expectedOffset, offsets.at(-1) ?? -1)
  }
  const { key = '' } = records[0] ?? {}
  const chain = records.filter((record) => record.key === key).map(({ offset }) => `${offset} `)
  equal(await ottla('get', 'counters', key, '--history', '-f', '%o '), chain.join(''))
})

await Promise.all([admin.disconnect(), ...Object.values(clients).map((sender) => sender.close())])
proxies.close()
await cluster.dispose()
