import '../../test/cloud-sdks.ts'
import { deepEqual, equal, ok } from 'node:assert/strict'
import {
  EventHubConsumerClient,
  EventHubProducerClient,
  earliestEventPosition,
} from '@azure/event-hubs'
import kafkajs from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { MemoryCheckpointStore } from './checkpoint-store.ts'

// Two event processors read from the nodes 1 and 2, while a producer sends the numbers 0, 1, 2 and
// so on for each key to node 3. Node 1 is killed.
const HUB = 'orders'
const PARTITIONS = 4
const KEYS = Array.from({ length: 12 }, (_, index) => `key-${index}`)

print({ client: 'event processors of @azure/event-hubs', version: '6.0.4' })
const ports = await Promise.all([freePort(), freePort(), freePort()])
const cluster = await startCluster(
  {},
  { settingsOf: (id) => ({ 'ottla.eventhubs.port': String(ports[id - 1]) }) },
)
const victim = cluster.nodes[0]!.process
const create = ['topic', 'create', HUB, `--partitions=${PARTITIONS}`, '-b', cluster.address]
await run(process.execPath, [ottlaMain, ...create])

const connectionString = (node: number) =>
  `Endpoint=sb://127.0.0.1:${ports[node - 1]}/;SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE;UseDevelopmentEmulator=true;`
/** The default delay is half a minute. */
const retryOptions = { retryDelayInMs: 200 }
const store = new MemoryCheckpointStore()
/** By key, in the order of processing. A new owner repeats what came after the last checkpoint. */
const processed = new Map(KEYS.map((key) => [key, [] as { place: string; number: number }[]]))

function startProcessor(node: number) {
  const client = new EventHubConsumerClient('$Default', connectionString(node), HUB, store, {
    retryOptions,
    loadBalancingOptions: {
      updateIntervalInMs: 300,
      partitionOwnershipExpirationIntervalInMs: 4_000,
    },
  })
  /** Those that have given events and are still open. */
  const partitions = new Set<string>()
  client.subscribe(
    {
      async processEvents(events, context) {
        for (const { partitionKey, offset, body } of events) {
          partitions.add(context.partitionId)
          processed
            .get(partitionKey ?? '')
            ?.push({ place: `${context.partitionId}/${offset}`, number: body })
        }
        const last = events.at(-1)
        if (last !== undefined) await context.updateCheckpoint(last)
      },
      async processClose(_reason, { partitionId }) {
        partitions.delete(partitionId)
      },
      async processError(error, { partitionId }) {
        process.stderr.write(`node ${node}, partition ${partitionId}: ${error}\n`)
      },
    },
    { startPosition: earliestEventPosition, maxBatchSize: 100, maxWaitTimeInSeconds: 1 },
  )
  return { client, partitions }
}

const producer = new EventHubProducerClient(connectionString(3), HUB, { retryOptions })
let acknowledged = 0
let isSending = true
const sending = check('produce', 'the producer sends throughout', async () => {
  for (; isSending; acknowledged++) {
    await Promise.all(
      KEYS.map((partitionKey) => producer.sendBatch([{ body: acknowledged }], { partitionKey })),
    )
  }
})

const untilProcessed = (last: number) =>
  until(`event ${last} of each key is processed`, () =>
    [...processed.values()].every((events) => events.some(({ number }) => number === last)),
  )

let first = startProcessor(1)
await until('one processor reads all partitions', () => first.partitions.size === PARTITIONS)
const second = startProcessor(2)

/** A processor closes a partition only when its node says that another has taken it. */
async function untilShared(): Promise<void> {
  await until(
    'each processor reads its half of the partitions',
    () =>
      [first, second].every(({ partitions }) => partitions.size === PARTITIONS / 2) &&
      new Set([...first.partitions, ...second.partitions]).size === PARTITIONS,
  )
  await untilProcessed(acknowledged + 10)
}

await check('groups', 'a processor on another node takes half of the partitions', untilShared)

await check('restart', 'it takes all when the node of the first, a leader, is killed', async () => {
  const admin = new kafkajs.Kafka({ brokers: [victim.address] }).admin()
  const { topics } = await admin.fetchTopicMetadata({ topics: [HUB] })
  await admin.disconnect()
  ok(topics[0]?.partitions.some(({ leader }) => leader === 1))
  await victim.kill()
  await untilProcessed(acknowledged + 10)
})

await check('restart', 'a processor on the restarted node takes half of them again', async () => {
  // The balancing of a processor ignores `retryOptions`, and would pause for a minute or more.
  await Promise.all([victim.start(), first.client.close()])
  first = startProcessor(1)
  await untilShared()
})

await check('consume', 'no acknowledged event is lost, and each key keeps its order', async () => {
  isSending = false
  await sending
  await untilProcessed(acknowledged - 1)
  for (const events of processed.values()) {
    const stored = new Map(events.map(({ place, number }) => [place, number]))
    for (const { place, number } of events) equal(number, stored.get(place))
    // The SDK sends an event again if it gets no answer.
    const numbers = [...stored.values()].filter((number, index, all) => number !== all[index - 1])
    deepEqual(numbers, [...Array(acknowledged).keys()])
  }
})
await Promise.all([producer.close(), first.client.close(), second.client.close()])
await cluster.dispose()
