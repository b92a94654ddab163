// Installs the Maven module from the packed package, and runs examples/spring on it. The tests in
// tests/ are added to the example. Those whose names end in Test pass together in one run.
import { doesNotMatch, equal, match } from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { installedExample } from '../runner/installed-example.ts'
import { SHORT_LIVED_JVM } from '../runner/toolchains.ts'
import { copyExample, POMS, springRepository } from './toolchain.ts'

const { inFolder, jsonIn } = await installedExample('spring')
print({ client: 'examples/spring', version: jsonIn('node_modules/ottla/package.json').version })
const environment = {
  PATH: [join(inFolder.cwd, 'node_modules/.bin'), process.env['PATH']].join(delimiter),
  MAVEN_OPTS: `-Dmaven.repo.local=${springRepository()}`,
  JAVA_TOOL_OPTIONS: SHORT_LIVED_JVM.join(' '),
}

/** Runs a line of the shell, and returns all that it has printed. */
async function ends(expected: number, line: string, folder: string): Promise<string> {
  const command = new Command('sh', ['-c', line], { environment, folder, isGroup: true })
  const { code, stdout, stderr } = await command.finish(300_000)
  const printed = `${stdout}${stderr}`
  equal(code, expected, printed.slice(-6_000))
  return printed
}

const passed = (count: number) => new RegExp(`Tests run: ${count}, Failures: 0, Errors: 0.*0\\n`)
const only = (test: string) => `mvn -B -o test -Dtest=${test}`
const REDELIVERY = 'ottla run --chaos-only redelivery --chaos-on billing --'

await check('admin', 'the module is installed from the package', async () => {
  const line = 'mvn -B -o -f node_modules/ottla/deploy/maven install'
  match(await ends(0, line, inFolder.cwd), /Installing .*ottla-test-1\.0\.jar/)
})

for (const [boot, build] of Object.entries(POMS)) {
  const folder = join(inFolder.cwd, boot)
  mkdirSync(folder)
  copyExample(folder, build)

  await check('admin', `${boot}: the annotation and the extension get their brokers`, async () => {
    const printed = await ends(0, 'ottla run -- mvn -B -o test', folder)
    match(printed, passed(15))
    for (const key of ['log.dir', 'auto.offset.reset', 'port']) {
      match(printed, new RegExp(`ottla: warning: .* ignores the broker property ${key}: `))
    }
    doesNotMatch(printed, /starts Apache Kafka|no client connected/)
  })

  await check('produce', `${boot}: a fault of the check fails a green suite`, async () => {
    const line = `ottla run --check -- ${only('BillingTest')} -Dspring.kafka.producer.acks=0`
    const printed = await ends(1, line, folder)
    match(printed, passed(1))
    match(printed, /^fault acks-zero/m)
  })

  await check('groups', `${boot}: redelivery fails only a handler that counts twice`, async () => {
    match(await ends(0, `${REDELIVERY} ${only('RevenueTest')}`, folder), /redelivery/)
    const source = join(folder, 'src/main/java/shop/Billing.java')
    const idempotent = readFileSync(source, 'utf8')
    writeFileSync(
      source,
      idempotent.replace(/prices\.put(.*)\);/, 'prices.merge$1, Integer::sum);'),
    )
    const failing = ends(1, `${REDELIVERY} ${only('RevenueTest')}`, folder)
    const printed = await failing.finally(() => writeFileSync(source, idempotent))
    match(printed, /expected: <12> but was: <24>/)
  })

  await check('admin', `${boot}: what cannot run on Ottla fails with its remedy`, async () => {
    const printed = await ends(1, `ottla run -- ${only("'Refused*'")}`, folder)
    match(printed, /Ottla cannot serve EmbeddedKafkaCondition\.getBroker\(\)/)
    match(printed, /Ottla cannot start the embedded Kafka: .*num\.partitions/)
    match(printed, /Ottla cannot serve the @EmbeddedKafka of .*MERGE_WITH_DEFAULTS/)
  })
}

const folder = join(inFolder.cwd, 'Spring Boot 4')

await check('admin', 'without Ottla, the example runs on Kafka and says so', async () => {
  const printed = await ends(0, only('BillingTest'), folder)
  match(printed, passed(1))
  equal(printed.match(/ottla: @EmbeddedKafka starts Apache Kafka/g)?.length, 1)
})

await check('admin', 'under `ottla run` without an admin port, the example fails', async () => {
  const printed = await ends(1, `ottla run --data-dir data -- ${only('BillingTest')}`, folder)
  match(printed, /ottla run --admin-port 0/)
})
