import { once } from 'node:events'
import { connect } from 'node:http2'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { descendantsOf } from '../test/process-tree.ts'
import { RawClient } from '../test/raw-client.ts'
import { COSTLY, type Costly, PUBSUB_TOPIC, SERVICES, TOPIC } from './costly-requests.ts'
import { type Bystander, longestWait } from './longest-wait.ts'
import { median, pause } from './measuring.ts'
import { startOttla } from './processes.ts'

// Sends costly requests one at a time, while other clients ask the broker and a service for
// something cheap. Prints their longest wait, and the processor time of the main thread in one
// wait, as medians of three rounds. An argument chooses the requests with that word in their name.

const AIMS_MS = { broker: 100, services: 250 }
const ROUNDS = 3

const ports = new Map<string, number>()
for (const service of SERVICES) ports.set(service, await freePort())
const originOf = (service: string) => `http://127.0.0.1:${ports.get(service)}`
const server = await startOttla({
  settings: Object.fromEntries([...ports].map(([name, port]) => [`ottla.${name}.port`, `${port}`])),
})
try {
  const client = await BrokerClient.connect(server.port)
  await prepare(client)
  const [servicesPid = server.pid] = descendantsOf(server.pid)
  const bystanders: Bystander[] = [
    { pid: server.pid, ask: () => client.send('ApiVersions', 0, {}) },
    { pid: servicesPid, ask: async () => (await fetch(originOf('schema.registry'))).text() },
  ]
  console.log('| request | answer | broker: wait, work (ms) | services: wait, work (ms) |')
  console.log('| --- | --- | --- | --- |')
  for (const costly of COSTLY.filter(({ name }) => name.includes(process.argv[2] ?? ''))) {
    await measure(costly, bystanders)
  }
  client.close()
} finally {
  await server.stop()
}

async function prepare(client: BrokerClient): Promise<void> {
  const topic = { name: TOPIC, numPartitions: 12, replicationFactor: 1 }
  const topics = [{ ...topic, assignments: [], configs: [] }]
  await client.send('CreateTopics', 7, { topics, timeoutMs: 60_000, validateOnly: false })
  while ((await client.send('FindCoordinator', 3, { key: 'g' })).errorCode !== 0) await pause(50)
  const created = await fetch(`${originOf('pubsub')}/v1/${PUBSUB_TOPIC}`, { method: 'PUT' })
  if (!created.ok) throw new Error(await created.text())
}

async function measure(costly: Costly, bystanders: readonly Bystander[]): Promise<void> {
  const body = Buffer.from(costly.body())
  // Lets `fetch` see that the port has closed an idle connection meanwhile.
  await pause(10)
  const rounds = []
  let answer = ''
  for (let round = 0; round < ROUNDS; round++) {
    let isOver = false
    const waits = Promise.all(bystanders.map((each) => longestWait(each, () => isOver)))
    const sent = send(costly, body).then(async (word) => {
      answer = word
      await pause(50)
    })
    const ended = sent.finally(() => {
      isOver = true
    })
    rounds.push((await Promise.all([waits, ended]))[0])
  }
  const cells = Object.values(AIMS_MS).map((aimMs, at) => {
    const waitMs = median(rounds.map((waits) => waits[at]!.waitMs))
    const workMs = median(rounds.map((waits) => waits[at]!.workMs))
    return `${waitMs}, ${workMs}${waitMs > aimMs ? ' (missed)' : ''}`
  })
  console.log(`| ${[costly.name, answer, ...cells].join(' | ')} |`)
}

/** Resolves to a word about the answer. */
async function send({ post }: Costly, body: Buffer): Promise<string> {
  if (post === undefined) {
    const raw = await RawClient.connect(server.port)
    raw.send(body)
    await raw.responses(1)
    raw.destroy()
    return raw.frames[0] === undefined ? 'closed' : `${raw.frames[0].length} bytes`
  }
  const { service, path, headers } = post
  if (headers['content-type'] !== 'application/grpc') {
    const response = await fetch(originOf(service) + path, { method: 'POST', headers, body })
    await response.arrayBuffer()
    return `status ${response.status}`
  }
  const session = connect(originOf(service))
  const stream = session.request({ ':method': 'POST', ':path': path, ...headers })
  let status: unknown
  for (const event of ['response', 'trailers']) {
    stream.on(event, (fields) => {
      status ??= fields['grpc-status']
    })
  }
  await once(stream.end(body).resume(), 'close')
  session.close()
  return `gRPC status ${status}`
}
