/**
 * node bench/clean-stop.ts [--partitions 1000 --kilobytes 10 --rounds 3] [--against MAIN.js]
 * Measures the clean stop of a broker whose tiered partitions all have records that SeaweedFS
 * lacks: its time, the broker's processor time, and whether a restore would have all. Exits with 1
 * if it takes more than 30 s or leaves records out. With --requests, a proxy counts those, and
 * slows them.
 */
import '../test/cloud-sdks.ts'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import { paginateListObjectsV2 } from '@aws-sdk/client-s3'
import { startSeaweed } from '../compat-tests/servers/seaweed.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { recordBatch } from './frames.ts'
import { median, pause, printLine, processorMs } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    partitions: { type: 'string', default: '1000' },
    kilobytes: { type: 'string', default: '10' },
    rounds: { type: 'string', default: '3' },
    against: { type: 'string' },
    requests: { type: 'boolean', default: false },
  },
})
const LIMIT_MS = 30_000
const OWN = fileURLToPath(new URL('../dist/main.js', import.meta.url))
const name = 'events'
const count = Number(options.partitions)
const recordCount = Number(options.kilobytes)
const indexes = Array.from({ length: count }, (_, index) => index)

const seaweed = await startSeaweed()
const counted = { reads: 0, writes: 0 }
const agent = new Agent({ keepAlive: true })
const proxy = createServer((asked, response) => {
  const { method, url: path, headers } = asked
  counted[method === 'GET' ? 'reads' : 'writes']++
  const passed = request(seaweed.endpoint, { method, path, headers, agent }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers)),
  )
  asked.pipe(passed.on('error', () => response.destroy()))
})
await once(proxy.listen(0, '127.0.0.1'), 'listening')
const proxied = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`

/** Resolves when each partition has records, and the bucket its empty manifest. */
async function fill(port: number, prefix: string): Promise<void> {
  const client = await BrokerClient.connect(port)
  const configs = [{ name: 'remote.storage.enable', value: 'true' }]
  const topics = [{ name, numPartitions: count, replicationFactor: 1, assignments: [], configs }]
  await client.send('CreateTopics', 7, { topics, timeoutMs: 60_000 })
  while ((await manifestsIn(prefix)) < count) await pause(500)
  const records = recordBatch(recordCount, 1024)
  const topicData = [{ name, partitionData: indexes.map((index) => ({ index, records })) }]
  const produce = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData }
  const { responses } = await client.send('Produce', 9, produce)
  const failed = responses[0]?.partitionResponses.find(({ errorCode }) => errorCode !== 0)
  if (failed !== undefined) throw new Error(`produce answered error ${failed.errorCode}`)
  client.close()
}

/** Returns the end offsets that a restore would have. */
async function restorable(prefix: string): Promise<number[]> {
  const set = Object.entries(seaweed.settingsFor(prefix)).map((pair) => `--set=${pair.join('=')}`)
  const words = [OWN, 'restore', seaweed.urlOf(prefix), '--dry-run', '-o', 'json', ...set]
  const { stdout } = await promisify(execFile)(process.execPath, words, { maxBuffer: 2 ** 28 })
  const outcome: { partitions: { topic: string; endOffset: number }[] } = JSON.parse(stdout)
  return outcome.partitions.flatMap(({ topic, endOffset }) => (topic === name ? endOffset : []))
}

async function manifestsIn(prefix: string): Promise<number> {
  const pages = paginateListObjectsV2(
    { client: seaweed.client },
    { Bucket: seaweed.bucket, Prefix: `${prefix}/` },
  )
  let found = 0
  for await (const { Contents = [] } of pages) {
    found += Contents.filter(({ Key }) => Key?.endsWith('/manifest')).length
  }
  return found
}

async function measure(main: string, prefix: string) {
  const endpoint = options.requests ? proxied : seaweed.endpoint
  const settings = { ...seaweed.settingsFor(prefix), 'ottla.remote.storage.endpoint': endpoint }
  const server = await startOttla({ settings, main })
  await fill(server.port, prefix)
  Object.assign(counted, { reads: 0, writes: 0 })
  const [beganMs, usedMs] = [performance.now(), processorMs(server.pid)]
  let lastMs = usedMs
  const looks = setInterval(() => {
    if (existsSync(`/proc/${server.pid}`)) lastMs = processorMs(server.pid)
  }, 20)
  await server.stop()
  clearInterval(looks)
  const stopMs = performance.now() - beganMs
  const { reads, writes } = counted
  const complete = (await restorable(prefix)).filter((end) => end === recordCount).length
  const requests = options.requests && { readsEach: reads / count, writesEach: writes / count }
  return { stopMs, processorMsEach: (lastMs - usedMs) / count, complete, ...requests }
}

try {
  const mains = options.against === undefined ? [OWN] : [OWN, options.against]
  const times = new Map(mains.map((main) => [main, [] as number[]]))
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const main of round % 2 === 0 ? mains : mains.toReversed()) {
      const build = main === OWN ? 'this' : 'other'
      const figures = await measure(main, `${build}-${round}`)
      printLine({ build, ...figures })
      times.get(main)?.push(figures.stopMs)
      if (main === OWN && (figures.stopMs > LIMIT_MS || figures.complete < count))
        process.exitCode = 1
    }
  }
  const [ownMs = 0, otherMs] = [...times.values()].map(median)
  printLine({ stopMs: ownMs, ofLimit: ownMs / LIMIT_MS, ofOther: otherMs && ownMs / otherMs })
} finally {
  proxy.close().closeAllConnections()
  agent.destroy()
  await seaweed.dispose()
}
