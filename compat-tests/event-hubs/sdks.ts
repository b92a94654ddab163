import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import { Command } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { type Endpoint, serve, serveSecured } from './endpoints.ts'

// Runs the program in the arguments, which has the checks of an SDK. It gets the connection strings
// of two nodes: PLAIN, and SECURED with a user and the CERTIFICATE of its TLS. The SDKs cannot
// create hubs, so both nodes have `hub-0`, `hub-1` and so on, with four empty partitions each.
const hubs = Array.from({ length: 24 }, (_, index) => `--topic=hub-${index}:4`)

/** Writes three records to `from-kafka`, one second apart from 2020-09-13T12:26:40Z on. */
async function produceWithKafka({ servers, connectionString }: Endpoint): Promise<void> {
  const producer = new kafkajs.Kafka({
    brokers: [servers],
    sasl: { mechanism: 'plain', username: '$ConnectionString', password: connectionString },
  }).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  const binary = Buffer.of(0xff, 0)
  const messages = [
    { key: null, value: 'no key', headers: { text: 'grün', binary } },
    { key: 'no value', value: null },
    { key: binary, value: binary },
  ].map((message, index) => ({ timestamp: String(1.6e12 + 1_000 * index), ...message }))
  await producer.connect()
  await producer.send({ topic: 'from-kafka', messages })
  await producer.disconnect()
}

const [program = '', ...parameters] = process.argv.slice(2)
const folder = mkdtempSync(join(tmpdir(), 'ottla-compat-'))
process.on('exit', () => rmSync(folder, { recursive: true }))
const certificate = join(folder, 'certificate.pem')
const [plain, secured] = await Promise.all([
  serve(...hubs, '--topic=from-kafka:1', '--set=log.retention.ms=-1'),
  serveSecured(certificate, ...hubs),
])
await produceWithKafka(plain)
const environment = {
  PLAIN: plain.connectionString,
  SECURED: secured.connectionString,
  CERTIFICATE: certificate,
  BOOTSTRAP: plain.servers,
  PYTHONPATH: join(compatFolder, 'python'),
}
const checks = new Command(program, parameters, { environment })
checks.child.stdout?.pipe(process.stdout)
for (const { child } of [checks, plain.program, secured.program]) child.stderr?.pipe(process.stderr)
process.exitCode = (await checks.finish(330_000)).code ?? 1
await Promise.all([plain.program.end(), secured.program.end()])
