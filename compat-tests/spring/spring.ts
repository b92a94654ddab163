// Runs examples/spring on the Maven module of the packed package, as the guide says: Spring Boot 4
// with Maven, and 3 with Gradle. The tests in tests/ are added to the example.
// Those whose names end in Test pass together in one run.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { installedExample } from '../runner/installed-example.ts'
import { SHORT_LIVED_JVM } from '../runner/toolchains.ts'
import { until } from '../servers/until.ts'
import {
  copyExample,
  examplePom,
  GRADLE,
  guideBlock,
  OLD_GRADLE,
  PLAIN_POM,
  POM,
} from './builds.ts'
import { gradleFolder, springRepository } from './toolchain.ts'

const { inFolder, jsonIn } = await installedExample('spring')
print({ client: 'examples/spring', version: jsonIn('node_modules/ottla/package.json').version })
const repository = springRepository()
const programs = [join(inFolder.cwd, 'node_modules/.bin'), gradleFolder(), process.env['PATH']]
const environment = {
  PATH: programs.join(delimiter),
  GRADLE_USER_HOME: repository.gradle,
  // The daemon of that home ends by itself if the suite is killed.
  GRADLE_OPTS: '-Dorg.gradle.daemon.idletimeout=300000',
  JAVA_TOOL_OPTIONS: [...SHORT_LIVED_JVM, `-Dmaven.repo.local=${repository.maven}`].join(' '),
}

/** Starts a line of the shell, in which Maven and Gradle download nothing. */
function start(line: string, folder: string): Command {
  const offline = line.replace('mvn ', 'mvn -B -o ').replace('gradle ', 'gradle --offline ')
  return new Command('sh', ['-c', offline], { environment, folder, isGroup: true })
}

/** Runs a line of the shell, and returns all that it has printed. */
async function ends(expected: number, line: string, folder: string): Promise<string> {
  const { code, stdout, stderr } = await start(line, folder).finish(300_000)
  const printed = `${stdout}${stderr}`
  equal(code, expected, `${stdout.subarray(-6_000)}${stderr.slice(-3_000)}`)
  return printed
}

const maven = copyExample(join(inFolder.cwd, 'maven'), 'pom.xml', POM)
const plain = copyExample(join(inFolder.cwd, 'plain'), 'pom.xml', PLAIN_POM)
const gradle = copyExample(join(inFolder.cwd, 'gradle'), 'build.gradle', GRADLE)
const old = copyExample(join(inFolder.cwd, 'old'), 'build.gradle', OLD_GRADLE)
const passed = (count: number) => new RegExp(`Tests run: ${count}, Failures: 0, Errors: 0.*0\\n`)
const only = (test: string) => `mvn test -Dtest='${test}'`
const TESTS = 21
const SERVES = /ottla: Ottla serves the embedded Kafka/
const REDELIVERY = 'ottla run --chaos-only redelivery --chaos-on billing --'

function assertAllServed(printed: string): void {
  for (const key of ['log.dir', 'auto.offset.reset', 'port']) {
    match(printed, new RegExp(`ottla: warning: .* ignores the broker property ${key}: `))
  }
  const late = printed.match(/(?<=Spring has started Kafka for )\S+/g)
  deepEqual(late, ['shop.EarlyContextTest$ByAnotherRunner'])
  doesNotMatch(printed, /starts? Apache Kafka|no client connected|no test got/)
}

const uninstall = () => rmSync(join(repository.maven, 'ottla'), { recursive: true, force: true })
uninstall()

await check('admin', "the guide's Maven build gives each kind of test its broker", async () => {
  ok(examplePom.includes(guideBlock('Maven', 'xml').replaceAll('\n', '\n  ')))
  const printed = await ends(0, guideBlock('Maven', 'sh'), maven)
  match(printed, passed(TESTS))
  match(printed, /2 Scenarios \(.*2 passed/)
  assertAllServed(printed)
})

await check('groups', "the guide's test for no record fails on each bug", async () => {
  const test = readFileSync(join(maven, 'src/ottla/java/shop/GiftTest.java'), 'utf8')
  ok(test.includes(guideBlock('Expect no record', 'java')))
  const printed = await ends(1, `ottla run -- ${only('Twins*')}`, maven)
  match(printed, /Tests run: 3, Failures: 2, Errors: 1/)
  for (const value of ['unawaited', 'slow start']) match(printed, new RegExp(`"value":"${value}"`))
  match(printed, /group wrong has gone without finishing orders/)
})

if (process.argv.includes('--part')) process.exit(0)

await check(
  'admin',
  'a plain dependency is served, and a fault fails its green suite',
  async () => {
    const tests = only('BillingTest,EarlyContextTest#replaces*')
    const printed = await ends(
      1,
      `ottla run --check -- ${tests} -Dspring.kafka.producer.acks=0`,
      plain,
    )
    match(printed, passed(2))
    match(printed, /^fault acks-zero/m)
  },
)

await check(
  'admin',
  'a plain dependency fails under `ottla run` without an admin port',
  async () => {
    const printed = await ends(1, `ottla run --data-dir data -- ${only('PlainClassTest')}`, plain)
    match(printed, /ottla run --admin-port 0/)
  },
)

await check('security', 'the module takes its login from the URL of the admin port', async () => {
  const run = 'ottla run --user ann:secret --tls --admin-port 0'
  match(await ends(0, `${run} -- ${only('PlainClassTest')}`, plain), /Failures: 0, Errors: 0/)
})

await check('admin', 'a plain dependency says once that a test runs on Kafka', async () => {
  const printed = await ends(0, only('BillingTest'), plain)
  match(printed, passed(1))
  equal(printed.match(/ottla: @EmbeddedKafka starts Apache Kafka/g)?.length, 1)
})

await check('admin', "the guide's Gradle build gives each kind of test its broker", async () => {
  uninstall()
  const printed = await ends(0, `${guideBlock('Gradle', 'sh')} --tests '*Test'`, gradle)
  equal(printed.match(/ PASSED$/gm)?.length, TESTS)
  assertAllServed(printed)
})

// The other checks read the same build as Kotlin.
renameSync(join(gradle, 'build.gradle'), join(gradle, 'build.gradle.kts'))

await check('groups', 'redelivery fails only a handler that counts twice', async () => {
  const line = `${REDELIVERY} gradle test --tests RevenueTest`
  match(await ends(0, line, gradle), /redelivery/)
  const source = join(gradle, 'src/main/java/shop/Billing.java')
  const idempotent = readFileSync(source, 'utf8')
  writeFileSync(source, idempotent.replace(/prices\.put(.*)\);/, 'prices.merge$1, Integer::sum);'))
  const printed = await ends(1, line, gradle).finally(() => writeFileSync(source, idempotent))
  match(printed, /expected: <12> but was: <24>/)
})

await check('admin', 'what cannot run on Ottla fails with its remedy', async () => {
  const printed = await ends(1, "ottla run -- gradle test --tests 'Refused*'", gradle)
  match(printed, /Ottla cannot serve EmbeddedKafkaCondition\.getBroker\(\)/)
  match(printed, /Ottla cannot start the embedded Kafka: .*num\.partitions/)
})

await check(
  'admin',
  "Spring Boot 3.1 is refused, with the reason on Gradle's console",
  async () => {
    const printed = await ends(1, 'ottla run -- gradle test --tests BillingTest', old)
    match(printed, /ottla: Ottla serves @EmbeddedKafka only with spring-kafka 3\.1/)
    doesNotMatch(printed, /--port/)
  },
)

await check('admin', "an IDE's run configurations need only the guide's variable", async () => {
  const heading = 'One test from an IDE'
  const variable = guideBlock(heading, 'text')
  const ottla = start(guideBlock(heading, 'sh'), inFolder.cwd)
  try {
    const url = variable.split('=')[1]!
    await until('the admin port', () => `${ottla.printed}${ottla.complaints}`.includes(url))
    const printed = await ends(0, `${variable} ${only('BillingTest,ExtensionTest*')}`, maven)
    match(printed, passed(5))
    match(printed, SERVES)
    const line = `${variable} gradle test --build-cache --tests PlainClassTest.addsTopics`
    match(await ends(0, line, gradle), SERVES)
    match(await ends(0, line, gradle), SERVES, 'Gradle has skipped the second run')
  } finally {
    await ottla.end()
  }
})

uninstall()

await check('admin', "the guide's builds work without the module", async () => {
  await ends(0, 'mvn package -DskipTests', maven)
  // A class that the runs on Ottla have left behind would fail the next `mvn test`.
  const classes = readdirSync(join(maven, 'target/test-classes/shop'))
  ok(classes.includes('BillingTest.class') && !classes.includes('ExtensionTest.class'))
  match(await ends(0, 'gradle build test --tests BillingTest', gradle), /BillingTest .* PASSED/)
})

await check('admin', 'the module can be built from a read-only package', async () => {
  const folder = join(inFolder.cwd, 'node_modules/ottla')
  const before = readdirSync(folder, { recursive: true })
  const line = 'chmod -R a-w . && mvn -f deploy/maven install; chmod -R u+w .'
  match(await ends(0, line, folder), /Installing .*ottla-test-1\.0\.jar/)
  // Permissions do not stop root.
  deepEqual(readdirSync(folder, { recursive: true }), before)
})

await ends(0, 'gradle --stop', gradle)
