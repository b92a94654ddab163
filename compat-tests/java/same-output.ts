import { deepEqual, equal } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deadProducer } from '../../test/dead-producer.ts'
import { type Area, check, print } from '../runner/check.ts'
import { Command, type CommandOptions } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'
import { javaTool, type Tool } from './java-tool.ts'
import { archiveClasses } from './kafka-java.ts'

/**
 * Commands that must print the same with Ottla's and with Apache Kafka's tool, against the same
 * broker. `NEW` stands for a name of which each tool gets its own; `@` for the folder with the
 * files below. A third element matches the part of a line that Ottla says in its own words. The
 * rest of that line is still compared.
 */
const commands: readonly (readonly [Area, string, ownWords?: RegExp])[] = [
  ['metadata', 'kafka-broker-api-versions'],
  ['metadata', 'kafka-cluster cluster-id'],
  ['metadata', 'kafka-cluster list-endpoints'],
  ['admin', 'kafka-topics --create --topic NEW --partitions 2 --config retention.ms=1000'],
  ['admin', 'kafka-topics --create --topic NEW'],
  ['admin', 'kafka-topics --alter --topic NEW --partitions 4'],
  ['admin', 'kafka-topics --describe --topic NEW'],
  ['admin', 'kafka-topics --describe --topic missing'],
  ['admin', 'kafka-topics --list'],
  ['admin', 'kafka-topics --delete --topic NEW'],
  ['admin', 'kafka-topics --describe --topic shared'],
  ['produce', 'kafka-console-producer --topic single --reader-property parse.key=true'],
  [
    'consume',
    'kafka-console-consumer --topic single --from-beginning --max-messages 6 --formatter-property print.key=true',
  ],
  ['offsets', 'kafka-get-offsets --topic shared'],
  ['offsets', 'kafka-get-offsets --topic-partitions shared:1- --time earliest'],
  ['offsets', 'kafka-get-offsets --topic missing'],
  ['groups', 'kafka-console-consumer --topic single --from-beginning --max-messages 3 --group NEW'],
  ['groups', 'kafka-consumer-groups --describe --group team'],
  ['groups', 'kafka-consumer-groups --describe --group team --verbose'],
  ['groups', 'kafka-consumer-groups --describe --group team --members --verbose'],
  ['groups', 'kafka-consumer-groups --describe --group team --state --verbose'],
  ['groups', 'kafka-consumer-groups --describe --group missing'],
  ['groups', 'kafka-consumer-groups --list --state --type'],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group team --topic shared --to-earliest --dry-run',
  ],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group team --all-topics --shift-by 1 --dry-run --export',
  ],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group team --topic shared:0 --to-offset 99 --execute',
  ],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group team --topic shared --to-datetime 2100-01-01T00:00:00.000 --dry-run',
    /(?<=^Warn: Partition \d+ ).+/,
  ],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group team --topic shared:9 --to-latest --dry-run',
    /(?<=failed due to ).+shared-9.+/,
  ],
  [
    'groups',
    'kafka-consumer-groups --reset-offsets --group missing --topic shared --shift-by 1 --dry-run',
  ],
  ['groups', 'kafka-consumer-groups --delete-offsets --group NEW --topic single'],
  ['groups', 'kafka-consumer-groups --delete-offsets --group missing --topic single'],
  ['groups', 'kafka-consumer-groups --delete --group NEW --group missing'],
  ['groups', 'kafka-groups --list'],
  ['groups', 'kafka-share-groups --reset-offsets --group NEW --topic shared --to-latest --execute'],
  ['groups', 'kafka-share-groups --reset-offsets --group NEW --all-topics --to-earliest --dry-run'],
  [
    'groups',
    'kafka-share-groups --reset-offsets --group NEW --topic shared:9 --to-latest --dry-run',
    /(?<=failed due to ).+shared-9.+/,
  ],
  [
    'groups',
    'kafka-share-groups --reset-offsets --group missing --all-topics --to-latest --dry-run --export',
  ],
  [
    'groups',
    'kafka-share-groups --reset-offsets --group workers --topic shared --to-latest --execute',
  ],
  ['groups', 'kafka-share-groups --list --state'],
  ['groups', 'kafka-share-groups --describe --group NEW --verbose'],
  ['groups', 'kafka-share-groups --describe --group workers'],
  ['groups', 'kafka-share-groups --describe --group workers --members --verbose'],
  ['groups', 'kafka-share-groups --describe --group workers --state --verbose'],
  ['groups', 'kafka-share-groups --describe --group missing'],
  ['groups', 'kafka-share-groups --delete-offsets --group NEW --topic shared'],
  ['groups', 'kafka-share-groups --delete-offsets --group workers --topic shared'],
  [
    'groups',
    'kafka-share-groups --delete --group NEW --group workers --group missing',
    /(?<=Exception: ).+/,
  ],
  ['groups', 'kafka-streams-groups --list --state'],
  ['groups', 'kafka-streams-groups --describe --group missing'],
  [
    'admin',
    'kafka-configs --alter --topic shared --add-config retention.ms=99000,cleanup.policy=[compact,delete]',
  ],
  ['admin', 'kafka-configs --describe --topic shared'],
  ['admin', 'kafka-configs --describe --topic shared --all'],
  ['admin', 'kafka-configs --describe --entity-type brokers'],
  ['admin', 'kafka-configs --alter --broker-logger 1 --add-config root=INFO'],
  ['admin', 'kafka-configs --describe --entity-type broker-loggers --entity-name 1'],
  [
    'admin',
    'kafka-configs --alter --user NEW --add-config SCRAM-SHA-512=[iterations=8192,password=x]',
  ],
  ['admin', 'kafka-configs --alter --user NEW --add-config producer_byte_rate=20000000'],
  ['admin', 'kafka-configs --describe --user NEW'],
  ['admin', 'kafka-configs --alter --client-metrics NEW --add-config interval.ms=1000'],
  ['admin', 'kafka-configs --describe --client-metrics NEW'],
  ['admin', 'kafka-configs --describe --client-metrics missing'],
  ['admin', 'kafka-configs --describe --topic missing'],
  ['admin', 'kafka-client-metrics --alter --name NEW --interval= --metrics a.,b.'],
  ['admin', 'kafka-client-metrics --alter --name NEW --match client_id'],
  ['admin', 'kafka-client-metrics --describe --name NEW'],
  ['admin', 'kafka-client-metrics --describe --name missing'],
  ['admin', 'kafka-client-metrics --list'],
  ['admin', 'kafka-client-metrics --describe'],
  ['admin', 'kafka-client-metrics --delete --name NEW'],
  ['admin', 'kafka-delete-records --offset-json-file @partitions.json', /^(Executing|Deleting) .+/],
  ['admin', 'kafka-leader-election --election-type preferred --topic shared --partition 0'],
  ['admin', 'kafka-reassign-partitions --execute --reassignment-json-file @partitions.json'],
  ['admin', 'kafka-reassign-partitions --list'],
  ['admin', 'kafka-features describe'],
  ['metadata', 'kafka-metadata-quorum describe --status'],
  ['metadata', 'kafka-metadata-quorum describe --replication'],
  ['transactions', 'kafka-transactions list'],
  ['transactions', 'kafka-transactions list --duration-filter 3600000'],
  ['transactions', 'kafka-transactions list --transactional-id-pattern wait.*'],
  ['transactions', 'kafka-transactions describe --transactional-id waiting'],
  ['transactions', 'kafka-transactions describe --transactional-id missing'],
  ['transactions', 'kafka-transactions describe-producers --topic waiting --partition 0'],
  ['transactions', 'kafka-transactions find-hanging --topic waiting'],
  ['transactions', 'kafka-transactions find-hanging --broker-id 1 --max-transaction-timeout 5'],
  ['transactions', 'kafka-transactions abort --topic NEW-hanging --partition 0 --start-offset 0'],
  ['transactions', 'kafka-transactions abort --topic NEW-hanging --partition 0 --start-offset 7'],
  ['transactions', 'kafka-transactions forceTerminateTransaction --transactionalId waiting'],
  ['transactions', 'kafka-transactions describe --transactional-id waiting'],
]

const server = await startServer({
  // Without this, the broker refuses records that could make a transaction hang.
  'transaction.partition.verification.enable': 'false',
})
const files = mkdtempSync(join(tmpdir(), 'kafka-tools-'))
const [host = ''] = server.address.split(':')
const mark = randomUUID().slice(0, 8)
const input = 'a\t1\nb\t2\nc\t3\nd\t4\n'

interface Printed {
  readonly lines: readonly string[]
  readonly code: number | null
}

async function finish(program: string, parameters: readonly string[]): Promise<Printed> {
  const options: CommandOptions = { input }
  const { stdout, code } = await new Command(program, parameters, options).finish()
  const lines = stdout
    .toString()
    .replaceAll(new RegExp(`(ours|real)-${mark}`, 'g'), 'NEW')
    .replaceAll(/TopicId: \S+/g, 'TopicId: ID')
    // Kafka's metadata log always grows.
    .replaceAll(/(?<=HighWatermark: +)\d+/g, 'END')
    .replaceAll(/\d+( *\t0 *\t)\d{13} *\t\d{13}/g, 'END$1TIMES')
    // Transactions become older from one call to the next: in ms after their start, or in minutes
    // at the end of the line.
    .replaceAll(/(\t\d{13} +\t)\d+ */g, '$1AGE')
    .replaceAll(/\d\d {11}\t$/gm, 'AGE')
    .split('\n')
    // Leaves out the JVM's log, which goes here by default, and stack traces.
    .filter((line) => line !== '' && !/^\S+Z \S+ (ERROR|WARN) |^\tat |^Caused by: /.test(line))
    // Java's maps have no order.
    .sort()
  return { lines, code }
}

/** These expect the connection options before the sub-command, the others after it. */
const COMMANDS_AFTER_OPTIONS = ['kafka-features', 'kafka-metadata-quorum', 'kafka-transactions']

function wordsFor(line: string, own: string): [string, ...string[]] {
  const [tool = '', ...words] = line.replaceAll('NEW', own).replaceAll('@', `${files}/`).split(' ')
  const where = ['--bootstrap-server', server.address]
  const isBefore = COMMANDS_AFTER_OPTIONS.includes(tool)
  return isBefore ? [tool, ...where, ...words] : [tool, ...words, ...where]
}

function ours(line: string): Promise<Printed> {
  return finish(process.execPath, [ottlaMain, ...wordsFor(line, `ours-${mark}`)])
}

function theirs(line: string): Promise<Printed> {
  const [tool, ...words] = wordsFor(line, `real-${mark}`)
  // Every command above starts with the name of a tool.
  return finish('java', javaTool(tool as Tool, words))
}

await archiveClasses(server.address)
print({ client: "Ottla's tools beside Java's", version: kafkaVersion })
await ours('kafka-topics --create --topic shared --partitions 2')
await ours('kafka-topics --create --topic single --partitions 1')
for (const topic of ['shared', 'single']) await ours(`kafka-console-producer --topic ${topic}`)
await ours('kafka-console-consumer --topic shared --from-beginning --max-messages 2 --group team')
const broker = Number(
  (await ours('kafka-cluster list-endpoints')).lines
    .find((line) => line.includes(host))
    ?.split(' ')[0],
)
const partitions = [0, 1].map((partition) => ({
  // Both partitions are listed, because the producer chose which one has the records.
  ...{ topic: 'shared', partition, offset: 0 },
  replicas: [broker],
}))
writeFileSync(join(files, 'partitions.json'), JSON.stringify({ version: 1, partitions }))
const twentyMinutesAgo = Date.now() - 20 * 60_000
for (const topic of ['waiting', `ours-${mark}-hanging`, `real-${mark}-hanging`]) {
  await ours(`kafka-topics --create --topic ${topic} --partitions 1`)
  const isCoordinated = topic === 'waiting'
  const death = { topic, partition: 0, timestampMs: twentyMinutesAgo, isCoordinated }
  await deadProducer(server.address, { ...death, transactionalId: topic })
}

const worker = new Command(
  'java',
  javaTool('kafka-console-share-consumer', [
    ...['--bootstrap-server', server.address, '--topic', 'shared', '--group', 'workers'],
  ]),
)
await until('a share group that reads both partitions', async () => {
  const { lines } = await ours('kafka-share-groups --describe --group workers')
  return lines.filter((line) => /shared +\d +\d+ +0$/.test(line)).length === 2
})

for (const [area, line, ownWords] of commands) {
  const compared = ({ lines }: Printed) =>
    ownWords === undefined ? lines : lines.map((each) => each.replace(ownWords, 'WORDS')).sort()
  await check(area, line, async () => {
    const expected = await theirs(line)
    const printed = await ours(line)
    deepEqual(compared(printed), compared(expected))
    equal(printed.code, expected.code)
  })
}

await worker.end()
rmSync(files, { recursive: true })
await server.dispose()
