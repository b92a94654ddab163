import { deepEqual, equal, match } from 'node:assert/strict'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'

/** `ottla redrive` on Apache Kafka, whose transactions it must get right too. */
const server = await startRealKafka(testSettings)
print({ client: 'ottla redrive on Apache Kafka', version: kafkaVersion })
const words = (line: string) => [ottlaMain, ...line.split(' '), '-b', server.address]
const ottla = async (line: string) => `${(await run(process.execPath, words(line))).stdout}`
const kafka = new Kafka({ brokers: [server.address], logLevel: logLevel.NOTHING })
const admin = kafka.admin()
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
await Promise.all([admin.connect(), producer.connect()])

async function withLetters(topic: string, values: readonly string[], options = '') {
  await ottla(`topic create ${topic}${options}`)
  await ottla(`topic create ${topic}.dead`)
  const headers = {
    '__connect.errors.topic': topic,
    '__connect.errors.partition': '0',
    '__connect.errors.offset': '0',
  }
  for (let at = 0; at < values.length; at += 2_000) {
    const messages = values.slice(at, at + 2_000).map((value) => ({ value, headers, partition: 0 }))
    await producer.send({ topic: `${topic}.dead`, messages })
  }
}

const endOf = async (topic: string) => Number((await admin.fetchTopicOffsets(topic))[0]?.high)
const valuesOf = async (topic: string) =>
  (await ottla(`consume ${topic} --from start -e`)).trimEnd().split('\n')

await check('transactions', '20,000 letters arrive once, despite two kills', async () => {
  const values = Array.from({ length: 20_000 }, (_, at) => `${at}`)
  await withLetters('work', values)
  for (let kills = 0; kills < 2; kills++) {
    const before = await endOf('work')
    const redrive = new Command(process.execPath, words('redrive work.dead'))
    await until('letters arrive', async () => (await endOf('work')) > before + 1_000 || undefined)
    redrive.signal('SIGKILL')
    equal((await redrive.finish()).code, null)
  }
  match(await ottla('redrive work.dead'), /were sent before/)
  match(await ottla('redrive work.dead'), /20000 were sent back before/)
  deepEqual(await valuesOf('work'), values)
})

await check('transactions', 'a letter that is refused holds up no other', async () => {
  await withLetters('small', ['a', 'x'.repeat(3_000), 'b'], ' -c max.message.bytes=2000')
  const { code, stdout } = await new Command(process.execPath, words('redrive small.dead')).finish()
  match(`${code} ${stdout}`, /^1 sent 2 dead letters .*; 1 failed/)
  deepEqual(await valuesOf('small'), ['a', 'b'])
})

await Promise.all([admin.disconnect(), producer.disconnect()])
await server.dispose()
