// What a program does with the library, for every runtime and test runner. It takes what it needs
// from Node's modules, since an environment such as jsdom has other globals.
const assert = require('node:assert/strict')
const { existsSync, mkdtempSync } = require('node:fs')
const http = require('node:http')
const { join } = require('node:path')
const { setTimeout: sleep } = require('node:timers/promises')
const util = require('node:util')
const { Kafka, CompressionTypes, logLevel } = require('kafkajs')

const WAIT_MS = 60_000
const ANN = { username: 'ann', password: 'secret' }
const newFolder = () => mkdtempSync(join(process.cwd(), 'data-'))
const texts = async (kafka, topic) => (await kafka.records(topic)).map((each) => each.text()).join()

async function using(starting, use) {
  const kafka = await starting
  try {
    await use(kafka)
  } finally {
    await kafka.close()
  }
}

async function until(what, isTrue) {
  for (const end = Date.now() + WAIT_MS; !(await isTrue()); await sleep(20)) {
    assert.ok(Date.now() < end, `not in time: ${what}`)
  }
}

function request(method, url, json) {
  return new Promise((resolve, reject) => {
    const options = { method, headers: { 'content-type': 'application/json' }, agent: false }
    const sent = http.request(url, options, async (response) => {
      resolve(`${response.statusCode} ${Buffer.concat(await response.toArray())}`)
    })
    sent.on('error', reject).end(json && JSON.stringify(json))
  })
}

const uses = {
  async 'keeps records on disk, and locks the directory'({ startBroker }) {
    const storage = { dir: newFolder() }
    await using(startBroker({ storage }), async (broker) => {
      await broker.produce('orders', ['tea', new Uint8Array([106, 97, 109])])
      await assert.rejects(startBroker({ storage }), /is in use by/)
    })
    await using(startBroker({ storage }), async (broker) => {
      assert.equal(await texts(broker, 'orders'), 'tea,jam')
    })
  },

  'keeps a record when the leader of a cluster is killed': ({ startCluster }) =>
    using(startCluster({ topics: ['orders'], storage: { dir: newFolder() } }), async (cluster) => {
      await cluster.produce('orders', ['tea'])
      await (await cluster.leaderOf('orders', 0)).kill()
      assert.equal(await texts(cluster, 'orders'), 'tea')
    }),

  'registers schemas, and encodes by them': ({ startBroker }) =>
    using(startBroker({ schemaRegistry: true }), async (broker) => {
      const schemas = {
        AVRO: '{"type":"record","name":"A","fields":[{"name":"id","type":"bytes"}]}',
        PROTOBUF: 'syntax = "proto3"; message A { bytes id = 1; }',
        JSON: '{"type":"object"}',
      }
      for (const [type, schema] of Object.entries(schemas)) {
        await broker.produce(type, [{ value: { id: 'dGVh' } }], { valueSchema: { type, schema } })
        assert.equal((await broker.records(type))[0].json().id, 'dGVh')
      }
      const url = `${broker.schemaRegistryUrl}/subjects/names-value/versions`
      assert.match(await request('POST', url, { schema: '"string"' }), /^200 .*"id":4/)
      assert.match(await request('POST', url, { schema: '"strung"' }), /^422 /)
    }),
  'compacts zstd': ({ startBroker }) =>
    using(startBroker({ storage: { dir: newFolder() } }), async (broker) => {
      const configs = {
        'cleanup.policy': 'compact',
        'compression.type': 'zstd',
        'segment.ms': 1,
        'min.cleanable.dirty.ratio': 0,
      }
      await broker.createTopics([{ name: 'prices', configs }])
      const records = ['old', 'new'].map((value) => ({ key: 'tea', value }))
      await broker.produce('prices', records)
      await broker.clock.advance('1m')
      await broker.produce('prices', [{ key: 'jam', value: 'last', timestamp: broker.clock.now() }])
      await until('compaction', async () => {
        await broker.clock.advance('1m')
        return (await texts(broker, 'prices')) === 'new,last'
      })
    }),

  'serves kafkajs with TLS and SCRAM': ({ startBroker }) =>
    using(startBroker({ tls: true, users: [ANN], topics: ['t'] }), async (broker) => {
      const sasl = { mechanism: 'scram-sha-256', ...ANN }
      const access = { brokers: broker.brokers, ssl: { ca: broker.ca }, sasl }
      const producer = new Kafka({ logLevel: logLevel.NOTHING, ...access }).producer()
      await producer.connect()
      const messages = [{ value: 'tea' }]
      await producer.send({ topic: 't', messages, compression: CompressionTypes.GZIP })
      await producer.disconnect()
      assert.equal(await texts(broker, 't'), 'tea')
    }),

  async 'reads records back from a bucket in a folder'({ startBroker }) {
    const dir = newFolder()
    const properties = {
      'ottla.remote.storage.url': `file:${newFolder()}`,
      'remote.log.manager.task.interval.ms': 50,
      'log.initial.task.delay.ms': 0,
    }
    await using(startBroker({ storage: { dir }, properties }), async (broker) => {
      const configs = { 'remote.storage.enable': true, 'local.retention.ms': 1 }
      await broker.createTopics([{ name: 'orders', configs }])
      await broker.produce('orders', ['tea'])
      const has = (offset) => existsSync(join(dir, `orders-0/${offset.padStart(20, '0')}.log`))
      await until('the first segment is only in the bucket', () => has('1') && !has('0'))
      assert.equal(await texts(broker, 'orders'), 'tea')
    })
  },

  'runs SQL with the DuckDB of the project': ({ startBroker }) =>
    using(startBroker(), async (broker) => {
      // DuckDB's own package needs these globals, which Jest's jsdom lacks.
      globalThis.TextEncoder ??= util.TextEncoder
      globalThis.TextDecoder ??= util.TextDecoder
      await broker.produce('orders', [{ value: { sku: 'tea' } }])
      assert.equal(JSON.stringify(await broker.sql('select sku from orders')), '[{"sku":"tea"}]')
    }),

  'runs a connector in its process': ({ startBroker }) =>
    using(startBroker({ connect: true }), async (broker) => {
      await broker.produce('lines', ['one'])
      const url = `${broker.connectUrl}/connectors/lake`
      const config = {
        'connector.class': 'S3SinkConnector',
        topics: 'lines',
        'store.url': `file:${newFolder()}`,
        'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
        'flush.size': '1',
        'value.converter': 'StringConverter',
      }
      assert.match(await request('PUT', `${url}/config`, config), /^201 /)
      const offsets = () => request('GET', `${url}/offsets`)
      await until('the offset', async () => (await offsets()).includes('"kafka_offset":1'))
    }),
}

module.exports = Object.entries(uses)
