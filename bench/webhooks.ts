// The rate of webhooks, beside a bare node:http client that posts bodies of the same size to the
// same receiver with the same concurrency, and neither signs nor stores anything.
//   npx tsx bench/webhooks.ts [--records 50000] [--rounds 3] [--concurrency 10] [--ordered]
//     [--keys 1000] [--set KEY=VALUE]…
import { Agent, request } from 'node:http'
import { parseArgs } from 'node:util'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { subscriptionsAt } from '../src/embed/subscriptions.ts'
import { freePorts } from '../src/env/free-ports.ts'
import { NodeNetwork } from '../src/env/node/network.ts'
import { quietLogger } from '../src/env/quiet-logger.ts'
import { median, printLine, processorMs, residentMegabytes } from './measuring.ts'
import { startBaseline, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
    concurrency: { type: 'string', default: '10' },
    keys: { type: 'string', default: '1000' },
    ordered: { type: 'boolean', default: false },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const records = Number(options.records)
const concurrency = Number(options.concurrency)

const TOPIC = 'orders'
const BATCH = 100
const VALUE = JSON.stringify({ id: 42, item: 'tea', note: 'x'.repeat(170) })
const BODY = Buffer.from(
  `{"topic":"${TOPIC}","partition":0,"offset":10000,"timestamp":1798135200000,"key":"100","headers":{},"valueType":"json","value":${VALUE}}`,
)

const [httpPort] = await freePorts(new NodeNetwork({ logger: quietLogger }), '127.0.0.1', 1)
const receiver = await startBaseline('webhook-receiver')
const broker = await startOttla({
  settings: {
    'ottla.http.port': `${httpPort}`,
    ...Object.fromEntries(options.set.map((setting) => setting.split('='))),
  },
})
const subscriptions = subscriptionsAt(`http://127.0.0.1:${httpPort}`)
const url = `http://127.0.0.1:${receiver.port}/`

async function fill(): Promise<void> {
  const kafka = new Kafka({
    brokers: [`${broker.host}:${broker.port}`],
    logLevel: logLevel.NOTHING,
  })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (let sent = 0; sent < records; sent += BATCH) {
    const messages = Array.from({ length: Math.min(BATCH, records - sent) }, (_, index) => ({
      key: `${(sent + index) % Number(options.keys)}`,
      value: VALUE,
    }))
    await producer.send({ topic: TOPIC, messages })
  }
  await producer.disconnect()
}

/** `pid` is the process that sends. */
async function measure(pid: number, send: () => Promise<unknown>) {
  const all = await fetch(`${url}${records}`)
  const beforeMs = processorMs(pid)
  await send()
  const rate = (records * 1_000) / Number(await all.text())
  return { rate, cpuUs: ((processorMs(pid) - beforeMs) * 1_000) / records }
}

async function bare() {
  const agent = new Agent({ keepAlive: true })
  const headers = { 'content-type': 'application/json', 'content-length': BODY.length }
  const target = { agent, method: 'POST', host: '127.0.0.1', port: receiver.port, headers }
  let left = records
  const post = () =>
    new Promise((resolve, reject) => {
      request(target, (response) => response.resume().on('end', resolve))
        .on('error', reject)
        .end(BODY)
    })
  const keepPosting = async () => {
    while (left-- > 0) await post()
  }
  const sendAll = () => Promise.all(Array.from({ length: concurrency }, keepPosting))
  return measure(process.pid, sendAll).finally(() => agent.destroy())
}

async function webhooks() {
  const wanted = { name: 'bench', topic: TOPIC, url, from: 'start', concurrency }
  const create = () => subscriptions.create({ orderedByKey: options.ordered, ...wanted })
  return measure(broker.pid, create).finally(() => subscriptions.delete('bench'))
}

try {
  await fill()
  const ratios: number[] = []
  // Round 0 warms up.
  for (let round = 0; round <= Number(options.rounds); round++) {
    const first = round % 2 === 0 ? await bare() : undefined
    const own = await webhooks()
    const baseline = first ?? (await bare())
    if (round === 0) continue
    ratios.push(own.rate / baseline.rate)
    printLine({
      round,
      webhooksPerSecond: own.rate,
      barePerSecond: baseline.rate,
      brokerUsPerWebhook: own.cpuUs,
      bareUsPerRequest: baseline.cpuUs,
    })
  }
  printLine({ ratio: median(ratios), brokerMegabytes: residentMegabytes(broker.pid) })
} finally {
  await Promise.all([broker.stop(), receiver.stop()])
}
