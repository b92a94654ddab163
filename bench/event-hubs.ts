/**
 * npx tsx bench/event-hubs.ts [--rounds 3] [--memory] [--node-options=FLAGS]
 * Sends and receives events of 300 bytes in turns: with Azure's SDK to Ottla and to a bare rhea
 * server, and with kafkajs to Ottla. Only Ottla writes to a disk and syncs, unless with `--memory`.
 * Prints the medians of the rate, of the server's processor time for an event, and of the ratios of
 * each round. The first round warms up, and is not counted. Linux only.
 */
import '../test/cloud-sdks.ts'
import { rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import {
  EventHubConsumerClient,
  EventHubProducerClient,
  earliestEventPosition,
} from '@azure/event-hubs'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { connectionString } from '../src/launch/variables.ts'
import { median, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { type NodeServer, startNodeServer } from './node-server.ts'

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url))
const RHEA = fileURLToPath(new URL('baselines/rhea-hub.ts', import.meta.url))
const FIGURES = ['perSecond', 'rateOfRhea', 'microseconds', 'timeOfRhea', 'timeOfKafka']
const IN_FLIGHT = 8
const BODY = Buffer.alloc(300, 'order ')
/** The last load reads what the one before it has sent. */
const LOADS = [
  { name: 'send, 1 event', events: 8_000, batch: 1 },
  { name: 'send, 100 events', events: 80_000, batch: 100 },
  { name: 'receive', events: 80_000, batch: 0 },
]

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    memory: { type: 'boolean', default: false },
    'node-options': { type: 'string', default: '' },
  },
})

interface Client {
  send(count: number): Promise<unknown>
  /** Calls `got` with the size of each batch. */
  receive(got: (count: number) => void, failed: (error: unknown) => void): unknown
  close(): Promise<unknown>
}

async function overAmqp({ url }: NodeServer, hub: string): Promise<Client> {
  const producer = new EventHubProducerClient(connectionString(url.href), hub)
  const consumer = new EventHubConsumerClient('$Default', connectionString(url.href), hub)
  const from = {
    startPosition: earliestEventPosition,
    maxBatchSize: 500,
    skipParsingBodyAsJson: true,
  }
  return {
    send: (count) => producer.sendBatch(Array(count).fill({ body: BODY })),
    receive: (got, failed) =>
      consumer.subscribe(
        '0',
        {
          processEvents: async ({ length }) => got(length),
          processError: async (error) => failed(error),
        },
        from,
      ),
    close: () => Promise.all([producer.close(), consumer.close()]),
  }
}

async function overKafka({ url }: NodeServer, topic: string): Promise<Client> {
  const password = connectionString(url.href)
  const sasl = { mechanism: 'plain', username: '$ConnectionString', password } as const
  const kafka = new Kafka({ brokers: [url.host], sasl, logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 })
  await producer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  return {
    send: (count) => producer.send({ topic, messages: Array(count).fill({ value: BODY }) }),
    receive: (got, failed) =>
      consumer.run({ eachBatch: async ({ batch }) => got(batch.messages.length) }).catch(failed),
    close: () => Promise.all([producer.disconnect(), consumer.disconnect()]),
  }
}

async function turn(
  { pid }: NodeServer,
  client: Client,
  { events, batch }: (typeof LOADS)[number],
) {
  const [beforeMs, beganMs] = [processorMs(pid), performance.now()]
  let left = events
  const sendAll = async () => {
    while (left > 0) {
      left -= batch
      await client.send(batch)
    }
  }
  if (batch > 0) await Promise.all(Array.from({ length: IN_FLIGHT }, sendAll))
  else {
    await new Promise<void>((resolve, reject) => {
      client.receive((count) => {
        left -= count
        if (left <= 0) resolve()
      }, reject)
    })
  }
  const rate = (1_000 * events) / (performance.now() - beganMs)
  const us = (1_000 * (processorMs(pid) - beforeMs)) / events
  await client.close()
  return { rate, us }
}

const rounds = Array.from({ length: Number(options.rounds) + 1 }, (_, round) => round)
const hubOf = (round: number, way: string, batch: number) => `${way}-${round}-${batch === 1}`
const hubs = rounds.flatMap((round) =>
  ['amqp', 'kafka'].flatMap((way) => [1, 0].map((batch) => hubOf(round, way, batch))),
)
const folder = temporaryFolder('event-hubs')
const servers: NodeServer[] = []
try {
  const words = [
    ...options['node-options'].split(' ').filter(Boolean),
    ...[
      MAIN,
      'serve',
      '--host=127.0.0.1',
      '--port=0',
      ...(options.memory ? ['--memory'] : ['--data-dir', folder]),
    ],
    ...['--set', 'ottla.eventhubs.port=0', '--set', 'group.initial.rebalance.delay.ms=0'],
    ...hubs.flatMap((hub) => ['--topic', `${hub}:1`]),
  ]
  const ottla = await startNodeServer('ottla', words, /"eventHubs":"(sb:[^"]+)"/)
  servers.push(ottla)
  const bare = await startNodeServer('rhea', ['--import', 'tsx', RHEA], /^(sb:.+)/)
  servers.push(bare)
  for (const load of LOADS) {
    const results: number[][] = []
    for (const round of rounds) {
      const hub = hubOf(round, 'amqp', load.batch)
      const amqp = await turn(ottla, await overAmqp(ottla, hub), load)
      const rhea = await turn(bare, await overAmqp(bare, hub), load)
      const kafka = await turn(
        ottla,
        await overKafka(ottla, hubOf(round, 'kafka', load.batch)),
        load,
      )
      if (round > 0)
        results.push([
          amqp.rate,
          amqp.rate / rhea.rate,
          amqp.us,
          amqp.us / rhea.us,
          amqp.us / kafka.us,
        ])
    }
    const figures = FIGURES.map((name, at) => [name, median(results.map((each) => each[at]!))])
    printLine({ load: load.name, ...Object.fromEntries(figures) })
  }
} finally {
  await Promise.all(servers.map((server) => server.stop()))
  rmSync(folder, { recursive: true, force: true })
}
