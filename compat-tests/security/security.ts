import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { kafkaJava } from '../java/kafka-java.ts'
import { check, print } from '../runner/check.ts'
import { Command, type CommandOptions, run } from '../runner/command.ts'
import { compatFolder, kafkaVersion, kcat, python } from '../runner/toolchains.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { testSettings } from '../servers/server.ts'
import { timeoutMs, until, within } from '../servers/until.ts'
import { checkAcls } from './acls.ts'
import { Credentials, STORE_PASSWORD } from './profiles.ts'
import { checkTokens } from './tokens.ts'

/** Tests stock clients over TLS and SASL, with key stores created by keytool. */
const SECRETS = [STORE_PASSWORD, 'ann-secret', 'zoe-secret']

const folder = mkdtempSync(join(tmpdir(), 'ottla-security-'))
const credentials = new Credentials(folder)
credentials.make()
const at = (name: string) => credentials.at(name)

const [plainPort, saslPort, tlsPort] = [await freePort(), await freePort(), await freePort()]
writeFileSync(
  at('server.properties'),
  Object.entries({
    ...testSettings,
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_SSL://127.0.0.1:${saslPort},SSL://127.0.0.1:${tlsPort}`,
    ...credentials.serverSettings,
    'listener.name.sasl_ssl.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="ann-secret";',
    'log.dirs': at('data'),
  })
    .map(([key, value]) => `${key}=${value}\n`)
    .join(''),
)
const server = new BrokerProcess({
  kind: 'ottla',
  command: process.execPath,
  arguments: [ottlaMain, 'serve', '-c', at('server.properties'), '--log-level', 'debug'],
  port: plainPort,
  folder,
  dataDirectory: at('data'),
})
await startOrCleanUp(server)

const java = (mainClass: string, parameters: readonly string[]) => [
  ...kafkaJava(),
  ...credentials.javaOptions,
  ...[mainClass, ...parameters],
]
const fresh = (what: string) => `${what}-${randomUUID().slice(0, 8)}`
const lines = (text: string) => text.split('\n').filter((line) => line !== '')

print({ client: 'stock clients with TLS and SASL', version: kafkaVersion })

await check('security', 'kafka-configs --alter creates a SCRAM user', async () => {
  const user = ['--entity-type', 'users', '--entity-name', 'zoe']
  const config =
    'SCRAM-SHA-512=[iterations=8192,password=zoe-secret],SCRAM-SHA-256=[password=zoe-secret]'
  const { stdout } = await run(
    'java',
    java('org.apache.kafka.tools.ConfigCommand', [
      ...['--bootstrap-server', server.address, ...user, '--alter', '--add-config', config],
    ]),
  )
  match(stdout.toString(), /Completed updating config for user zoe/)
})

const AIOKAFKA = `
import asyncio, sys
from access import access
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
async def main():
    options = dict(bootstrap_servers=sys.argv[1], **access())
    producer = AIOKafkaProducer(**options)
    await producer.start()
    for n in range(20):
        await producer.send_and_wait(sys.argv[2], b'v%d' % n)
    await producer.stop()
    consumer = AIOKafkaConsumer(sys.argv[2], group_id='aio-' + sys.argv[2], auto_offset_reset='earliest', **options)
    await consumer.start()
    for n in range(20):
        print((await consumer.getone()).value.decode())
    await consumer.stop()
asyncio.run(main())
`
const values = Array.from({ length: 20 }, (_, index) => `v${index}`)

const input: CommandOptions = { input: `${values.join('\n')}\n` }

const { token } = credentials
for (const profile of [
  credentials.password('PLAIN', 'ann'),
  credentials.password('SCRAM-SHA-256', 'zoe'),
  credentials.password('SCRAM-SHA-512', 'zoe'),
  credentials.mutualTls,
  token,
]) {
  const address = `127.0.0.1:${profile.protocol === 'SSL' ? tlsPort : saslPort}`

  await check('security', `kafkajs over ${profile.name}`, async () => {
    const topic = fresh('kafkajs')
    const kafka = new Kafka({
      brokers: [address],
      logLevel: logLevel.NOTHING,
      connectionTimeout: timeoutMs,
      ...profile.kafkajs,
    })
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({ topic, messages: values.map((value) => ({ value })) })
    await producer.disconnect()
    const consumer = kafka.consumer({ groupId: topic })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const received: string[] = []
    const all = new Promise<void>((resolve, reject) => {
      const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
        received.push(message.value?.toString() ?? '')
        if (received.length === values.length) resolve()
      }
      consumer.run({ eachMessage }).catch(reject)
    })
    await within('all messages arrive', all)
    await consumer.disconnect()
    deepEqual(received, values)
  })

  // kcat cannot obtain a token. confluent-kafka, which uses the same library, can: `SECURED=token
  // compat-tests/run confluent`.
  if (profile !== token) {
    await check('security', `kcat over ${profile.name}`, async () => {
      const topic = fresh('kcat')
      const settings = Object.entries(profile.librdkafka)
      const options = settings.flatMap(([key, value]) => ['-X', `${key}=${value}`])
      await run(kcat(), ['-b', address, ...options, '-P', '-t', topic], input)
      const read = ['-C', '-t', topic, '-e', '-q', '-o', 'beginning']
      const { stdout } = await run(kcat(), ['-b', address, ...options, ...read])
      deepEqual(lines(stdout.toString()), values)
    })
  }

  await check('security', `Java console producer and consumer over ${profile.name}`, async () => {
    const topic = fresh('java')
    const file = at(`${topic}.properties`)
    const properties = Object.entries(profile.java).map(([key, value]) => `${key}=${value}\n`)
    writeFileSync(file, properties.join(''))
    const common = ['--bootstrap-server', address, '--topic', topic]
    const producer = ['--command-config', file]
    await run(
      'java',
      java('org.apache.kafka.tools.ConsoleProducer', [...common, ...producer]),
      input,
    )
    const consumer = [
      '--command-config',
      file,
      '--from-beginning',
      '--max-messages',
      '20',
      '--timeout-ms',
      '60000',
    ]
    const { stdout } = await run(
      'java',
      java('org.apache.kafka.tools.consumer.ConsoleConsumer', [...common, ...consumer]),
    )
    deepEqual(lines(stdout.toString()), values)
  })

  await check('security', `aiokafka over ${profile.name}`, async () => {
    const topic = fresh('aiokafka')
    const environment = {
      PYTHONPATH: join(compatFolder, 'python'),
      CLIENT_ACCESS: profile.aiokafka,
    }
    const { stdout } = await run(python(), ['-c', AIOKAFKA, address, topic], { environment })
    deepEqual(lines(stdout.toString()), values)
  })
}

await check('security', 'wrong passwords and missing certificates are reported', async () => {
  const wrong = {
    ...credentials.password('SCRAM-SHA-512', 'zoe').librdkafka,
    'sasl.password': 'guessed',
  }
  const refused = async (
    reason: RegExp,
    port: number,
    settings: Readonly<Record<string, string>>,
  ) => {
    const options = Object.entries(settings).flatMap(([key, value]) => ['-X', `${key}=${value}`])
    const command = new Command(kcat(), ['-b', `127.0.0.1:${port}`, ...options, '-L', '-m', '60'])
    await until(`kcat tells of ${reason}`, () => reason.test(command.complaints))
    await command.end('SIGKILL')
  }
  await refused(/invalid credentials/i, saslPort, wrong)
  const {
    'ssl.certificate.location': _,
    'ssl.key.location': __,
    ...anonymous
  } = credentials.mutualTls.librdkafka
  await refused(/certificate required|alert/i, tlsPort, anonymous)
})

await check('security', 'the log and the configs of the broker contain no secrets', async () => {
  const printed = readFileSync(at('broker.log'), 'utf8')
  ok(printed.length > 0)
  for (const secret of SECRETS) equal(printed.includes(secret), false, 'a secret in the log')
  const { stdout } = await run(
    'java',
    java('org.apache.kafka.tools.ConfigCommand', [
      ...[
        '--bootstrap-server',
        server.address,
        '--entity-type',
        'brokers',
        '--entity-name',
        '1',
        '--describe',
        '--all',
      ],
    ]),
  )
  for (const secret of SECRETS) equal(stdout.includes(secret), false, 'a secret in a describe')
})

await server.dispose()
await checkAcls()
await checkTokens()
