// The share of a core that a node takes with webhooks that have nothing to send, beside a node
// without any, over the same time.
//   npx tsx bench/idle-webhooks.ts [--webhooks 1000] [--topics 10] [--seconds 60]
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { createTopic } from '../src/client/topics.ts'
import { subscriptionsAt } from '../src/embed/subscriptions.ts'
import { freePorts } from '../src/env/free-ports.ts'
import { NodeNetwork } from '../src/env/node/network.ts'
import { quietLogger } from '../src/env/quiet-logger.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { printLine, processorMs, residentMegabytes } from './measuring.ts'
import { startBaseline, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    webhooks: { type: 'string', default: '1000' },
    topics: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '60' },
  },
})
const SETTLING_MS = 15_000
const durationMs = 1_000 * Number(options.seconds)

const ports = await freePorts(new NodeNetwork({ logger: quietLogger }), '127.0.0.1', 2)
const start = (port: number | undefined) =>
  startOttla({
    memory: true,
    settings: {
      'ottla.http.port': `${port}`,
      'ottla.webhooks.max.subscriptions': options.webhooks,
    },
  })
const receiver = await startBaseline('webhook-receiver')
const [node, empty] = [await start(ports[0]), await start(ports[1])]
try {
  const client = await clusterClient(`${node.host}:${node.port}`)
  const subscriptions = subscriptionsAt(`http://127.0.0.1:${ports[0]}`)
  const url = `http://127.0.0.1:${receiver.port}/`
  for (let index = 0; index < Number(options.webhooks); index++) {
    const topic = `topic-${index % Number(options.topics)}`
    if (index < Number(options.topics)) await createTopic(client, { name: topic })
    await subscriptions.create({ name: `idle-${index}`, topic, url, deadLetterTopic: 'dead' })
  }
  client.close()
  await sleep(SETTLING_MS)
  const [percentOfCore, percentWithout] = await Promise.all(
    [node, empty].map(async ({ pid }) => {
      const beforeMs = processorMs(pid)
      await sleep(durationMs)
      return (100 * (processorMs(pid) - beforeMs)) / durationMs
    }),
  )
  printLine({ percentOfCore, percentWithout, megabytes: residentMegabytes(node.pid) })
} finally {
  await Promise.all([node.stop(), empty.stop(), receiver.stop()])
}
