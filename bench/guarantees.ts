/**
 * npx tsx bench/guarantees.ts [--only tls,transactions,copies --rounds 3 --minutes 13 --megabytes
 * 200] Measures the cost of TLS, transactions and three replicas on Ottla and on Apache Kafka.
 * Requires openssl and everything that `npm run bench:kafka` requires. The exit code is 1 if Kafka
 * is faster in any row.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Settings } from '../compat-tests/servers/server.ts'
import { type Comparison, comparison, printBehind, printTable, takeTurns } from './comparison.ts'
import { produceInJava } from './java-client.ts'
import { consumeInC, produceInC } from './librdkafka.ts'
import { median, temporaryFolder } from './measuring.ts'
import { fill, intoFreshTopic, type Rival, startRival, startRivals } from './rivals.ts'

const { values: options } = parseArgs({
  options: {
    only: { type: 'string', default: 'tls,transactions,copies' },
    rounds: { type: 'string', default: '3' },
    minutes: { type: 'string', default: '13' },
    megabytes: { type: 'string', default: '200' },
  },
})
const wanted = options.only.split(',')
const limits = { rounds: Number(options.rounds), minutes: Number(options.minutes) }
const megabytes = Number(options.megabytes)
const recordBytes = 1024
const count = Math.floor((megabytes * 1e6) / recordBytes)
const bytes = count * recordBytes
const batching = { 'linger.ms': '5', 'batch.num.messages': '10000' }

/** A load with and without a guarantee; the result is the share of the rate that remains. */
interface Price {
  readonly name: string
  readonly aim?: number
  readonly plain: Comparison
  readonly safe: Comparison
}

function printPrices(prices: readonly Price[]): void {
  for (const { name, aim, plain, safe } of prices) {
    const [ottla, kafka] = (['ottla', 'kafka'] as const).map((broker) =>
      median(safe.values[broker].map((rate, round) => rate / plain.values[broker][round]!)).toFixed(
        2,
      ),
    )
    const wanted = aim === undefined ? '' : ` (aim: ${aim})`
    process.stdout.write(`${name}: ${ottla} of the rate is left, with Kafka ${kafka}${wanted}\n`)
  }
}

/** Writes a key and its certificate to one PEM file, which both brokers can read. */
function certificate(folder: string): Settings {
  const [key, cert, both] = ['key.pem', 'cert.pem', 'both.pem'].map((name) => join(folder, name))
  const files = ['-keyout', key!, '-out', cert!]
  const names = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1']
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2']
  execFileSync('openssl', [...request, ...files, ...names], {
    stdio: 'ignore',
  })
  writeFileSync(both!, readFileSync(key!, 'utf8') + readFileSync(cert!, 'utf8'))
  return { 'ssl.keystore.location': both!, 'ssl.keystore.type': 'PEM' }
}

/** `trusted` is the path of the certificate in PEM. */
function encryption(trusted: string): Price[] {
  const trusting = {
    'security.protocol': 'ssl',
    'enable.ssl.certificate.verification': 'false',
    // A request is sent in two parts; with Nagle's algorithm, the second one would wait 40 ms for
    // the acknowledgement of the first.
    'socket.nagle.disable': 'true',
  }
  const produce = (name: string, address: (broker: Rival) => string, settings: Settings) =>
    comparison({
      ...{ name: `C client, ${name}: produce`, aim: 1, bytes },
      run: (broker) =>
        intoFreshTopic(broker, 12, megabytes, (topic) => {
          const load = {
            topic,
            recordBytes,
            count,
            acks: 1,
            settings: { ...batching, ...settings },
          }
          return produceInC(address(broker), load)
        }),
    })
  const consume = (name: string, address: (broker: Rival) => string, settings: Settings) =>
    comparison({
      ...{ name: `C client, ${name}: consume`, aim: 1, bytes },
      run: (broker) =>
        consumeInC(address(broker), { topic: 'filled', partitions: 12, count, settings }),
    })
  const produceJava = (
    name: string,
    address: (broker: Rival) => string,
    properties: readonly string[],
  ) =>
    comparison({
      ...{ name: `Java client, ${name}: produce`, aim: 1, bytes },
      run: (broker) =>
        intoFreshTopic(broker, 12, megabytes, (topic) =>
          produceInJava(address(broker), topic, recordBytes, count, { properties }),
        ),
    })
  const javaTrust = [
    'security.protocol=SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${trusted}`,
  ]
  const plainly = ({ address }: Rival) => address
  const encrypted = ({ tlsAddress }: Rival) => tlsAddress
  return [
    {
      name: 'TLS, produce',
      plain: produce('plain text', plainly, {}),
      safe: produce('TLS', encrypted, trusting),
    },
    {
      name: 'TLS, consume',
      plain: consume('plain text', plainly, {}),
      safe: consume('TLS', encrypted, trusting),
    },
    {
      name: 'TLS, produce in Java',
      plain: produceJava('plain text', plainly, []),
      safe: produceJava('TLS', encrypted, javaTrust),
    },
  ]
}

function transactions(): Price[] {
  const produce = (name: string, transactionMs: number) =>
    comparison({
      ...{ name: `Java client, ${name}`, aim: 1, bytes },
      run: (broker) =>
        intoFreshTopic(broker, 12, megabytes, (topic) =>
          produceInJava(broker.address, topic, recordBytes, count, { acks: 'all', transactionMs }),
        ),
    })
  return [
    {
      ...{ name: 'Transactions of 100 ms', aim: 0.8 },
      plain: produce('acks=all', 0),
      safe: produce('transactions of 100 ms', 100),
    },
  ]
}

function copies(): Comparison[] {
  return [1, 12].map((partitions) => produceWithCopies(partitions))
}

function produceWithCopies(partitions: number): Comparison {
  const load = { recordBytes, count, acks: -1, settings: batching }
  return comparison({
    ...{
      name: `C client, three nodes, acks=all, ${partitions} partition${partitions === 1 ? '' : 's'}`,
      aim: 1.2,
      bytes,
    },
    run: (broker) =>
      intoFreshTopic(broker, partitions, 3 * megabytes, (topic) =>
        produceInC(broker.address, { ...load, topic }),
      ),
  })
}

async function onOneNode(): Promise<Comparison[]> {
  const folder = temporaryFolder('guarantees')
  const [kafka, ottla] = await startRivals(1, certificate(folder))
  try {
    const prices = [
      ...(wanted.includes('tls') ? encryption(join(folder, 'cert.pem')) : []),
      ...(wanted.includes('transactions') ? transactions() : []),
    ]
    const compared = prices.flatMap(({ plain, safe }) => [plain, safe])
    const data = { topic: 'filled', partitions: 12, recordBytes, megabytes }
    for (const broker of [kafka, ottla]) await fill(broker, data)
    // Warm-up: the code of both brokers is compiled while it runs.
    for (const { run } of compared) for (const broker of [kafka, ottla]) await run(broker)
    await takeTurns(compared, [kafka, ottla], limits)
    printPrices(prices)
    return compared
  } finally {
    await Promise.all([kafka.stop(), ottla.stop()])
    rmSync(folder, { recursive: true })
  }
}

async function onThreeNodes(): Promise<Comparison[]> {
  const [kafka, ottla] = await startRivals(3)
  try {
    const compared = copies()
    for (const { run } of compared) for (const broker of [kafka, ottla]) await run(broker)
    await takeTurns(compared, [kafka, ottla], limits)
    return compared
  } finally {
    await Promise.all([kafka.stop(), ottla.stop()])
  }
}

/**
 * Measures three replicas that are all synced before the response. Kafka has no such setting to
 * compare with.
 */
async function synced(): Promise<void> {
  const ottla = await startRival('ottla', 3, { 'ottla.flush.policy': 'sync' })
  try {
    for (const { name, run } of copies()) {
      await run(ottla)
      const rate = Math.round(await run(ottla)).toLocaleString('en')
      process.stdout.write(`${name}, synced: ${rate}/s\n`)
    }
  } finally {
    await ottla.stop()
  }
}

const compared: Comparison[] = []
if (wanted.includes('tls') || wanted.includes('transactions')) compared.push(...(await onOneNode()))
if (wanted.includes('copies')) {
  compared.push(...(await onThreeNodes()))
  await synced()
}
printTable(compared)
process.exit(printBehind(compared) ? 1 : 0)
