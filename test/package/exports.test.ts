import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { extract, LAST_RELEASE, recorded } from '../releases/archives.ts'
import { isRemoved } from '../releases/changelog.ts'
import type { Surface } from '../releases/surface.ts'
import { root } from '../repository/sources.ts'
import { INSTALLS, Project, TIMEOUT_MS } from './project.ts'

const tsc = join(root, 'node_modules/typescript/bin/tsc')
// Without --types: since TypeScript 6, a project only gets the types that it names.
const STRICT = '--noEmit --strict --module nodenext --target es2022'.split(' ')
const vitest = join(root, 'node_modules/vitest/vitest.mjs')

/** Only the package implements these, so they may gain members. */
const GROWING = ['EmbeddedBroker', 'EmbeddedCluster', 'Reports', 'StartBroker', 'StartCluster']

/** For the types that cannot be named without arguments. */
const TYPE_ARGUMENTS: Readonly<Record<string, string>> = { CheckedName: "<'Fetch', 'Fetch'>" }

/** The modules of the last release with their exports, without those that the changelog removes. */
const RELEASED = Object.entries(recorded<Surface>(LAST_RELEASE, 'surface').exports)
  .filter(([module]) => !isRemoved(module))
  .map(([module, names]) => [module, names.filter((name) => !isRemoved(name))] as const)

const TOOLS = ['vitest', 'kafkajs', 'testcontainers', '@types']

const USE = `
  const broker = await startBroker({ topics: ['a'] })
  await broker.close()
  console.log(broker.port > 0, broker.brokers.length)
`

describe.each(INSTALLS)('the package, installed $how', { timeout: TIMEOUT_MS }, ({ flags }) => {
  const project = new Project(flags, TOOLS)
  const write = (name: string, text: string) => project.write(name, text)
  const node = (...args: string[]) => project.node(args)

  it('has every export of the last release', async () => {
    write('exports.config.mjs', `export default { test: { include: ['*.exports.mjs'] } }`)
    write(
      'all.exports.mjs',
      `import { expect, test } from 'vitest'
       ${RELEASED.map(([name], index) => `import * as module${index} from '${name}'`).join('\n')}
       test('exports', () => {
         ${RELEASED.flatMap(([, names], index) =>
           names.map((name) => `expect(module${index}.${name}, '${name}').toBeDefined()`),
         ).join('\n')}
       })`,
    )
    expect(await node(vitest, 'run', '--config', 'exports.config.mjs')).toContain('1 passed')
  })

  it('can be imported, and a closed broker does not keep the process alive', async () => {
    const file = write('use.mjs', `import { startBroker } from 'ottla'\n${USE}`)
    expect(await node(file)).toBe('true 1')
  })

  it('can be required', async () => {
    const code = `const { startBroker } = require('ottla')\nvoid (async () => {${USE}})()`
    expect(await node(write('use.cjs', code))).toBe('true 1')
  })

  it('has written the log of `logger` when the process exits', async () => {
    const code = `import { startBroker } from 'ottla'
      const broker = await startBroker({ logger: 'info' })
      await broker.createTopics(['the-last-one'])
      process.exit()`
    expect(await node(write('logger.mjs', code))).toMatch(/^\{"level":30,.*the-last-one/m)
  })

  it('works in a program that has frozen the objects of the language', async () => {
    const file = write('frozen.mjs', `import { startBroker } from 'ottla'\n${USE}`)
    expect(await node('--frozen-intrinsics', file)).toBe('true 1')
  })

  it('provides Vitest with a broker for the whole run and one for each test', async () => {
    write(
      'vitest.config.mjs',
      `export default { test: { globalSetup: ['ottla/vitest-setup'], include: ['*.check.mjs'], fileParallelism: false, testTimeout: 60_000 } }`,
    )
    write(
      'broker.check.mjs',
      `import { Kafka, logLevel } from 'kafkajs'
       import { connectBroker } from 'ottla'
       import { expect, inject } from 'vitest'
       import { test } from 'ottla/vitest'
       async function send(brokers, value) {
         const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer()
         await producer.connect()
         await producer.send({ topic: 'orders', messages: [{ value }] })
         await producer.disconnect()
       }
       test('of the run', async () => {
         expect(process.env.KAFKA_BROKERS).toBe(inject('ottla').bootstrapServers)
         await send(inject('ottla').brokers, 'a')
         await expect(await connectBroker()).toReceiveRecord('orders', { value: 'a' })
       })
       const own = test.extend({ brokerOptions: { topics: ['orders'] } })
       for (const value of ['one', 'at the same time']) {
         own.concurrent(value, async ({ broker, expect, onTestFinished }) => {
           onTestFinished(() => broker.records('orders'))
           await send(broker.brokers, value)
           const records = await broker.waitForRecords('orders')
           expect(records.map((record) => record.text())).toEqual([value])
         })
       }`,
    )
    expect(await node(vitest, 'run', '--reporter=tap-flat')).toMatch(/1\.\.3[\s\S]*ok 1[\s\S]*ok 3/)
  }, 120_000)

  it('has matchers that show the actual records, and keeps the recording of a failed test', async () => {
    write(
      'matchers.config.mjs',
      `export default { test: { include: ['*.match.mjs'], testTimeout: 60_000 } }`,
    )
    write(
      'orders.match.mjs',
      `import { Kafka, logLevel } from 'kafkajs'
       import { expect } from 'vitest'
       import { test } from 'ottla/vitest'
       async function send(broker) {
         const producer = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING }).producer()
         await producer.connect()
         await producer.send({ topic: 'orders', messages: [{ key: 'k', value: '{"n":1,"at":2}' }] })
         await producer.disconnect()
       }
       test('holds', async ({ broker }) => {
         await send(broker)
         await expect(broker).toReceiveRecord('orders', { key: 'k', value: expect.objectContaining({ n: 1 }) })
         await expect(broker).not.toReceiveRecord('orders', { key: 'other' })
         await expect(broker).not.toHaveCaughtUp('billing')
       })
       test('fails: here', async ({ broker }) => {
         await send(broker)
         await expect(broker).toReceiveRecord('orders', { value: { n: 2 } })
       })
       test('forgets to await', ({ broker }) => {
         expect(broker).toReceiveRecord('orders', {}, { timeoutMs: 50 })
       })`,
    )
    const output = await project
      .node([vitest, 'run', '--config', 'matchers.config.mjs'], {
        OTTLA_RECORDINGS: project.path('recordings'),
      })
      .catch(({ stdout, stderr }) => `${stdout}${stderr}`)
    expect(output).toMatch(/2 failed.*1 passed/)
    expect(output).toContain('toReceiveRecord fails, and the test has no await before it')
    // The default test timeout of Vitest and Jest is 5 s.
    expect(output).toContain('after 4000 ms: 0 of 1 records arrived in orders; its records:')
    expect(output).toContain('0@0  k: {"n":1,"at":2}')
    expect(output).toMatch(/value\.n +2 +1\n/)
    const recordings = readdirSync(project.path('recordings')).sort()
    expect(recordings).toEqual([
      expect.stringMatching(/^fails-here-.*\.jsonl$/),
      expect.stringMatching(/^forgets-to-await-/),
    ])
    const text = readFileSync(project.path('recordings', recordings[0]!), 'utf8')
    expect(text).toContain('"api":"Produce"')
  })

  it('fails a test of Vitest and a whole run for a finding, and names the seed of chaos', async () => {
    const options = `{ topics: ['orders'], check: true, chaos: true, seed: 41 }`
    const send = `
      import { Kafka, logLevel } from 'kafkajs'
      import { test as plain } from 'ottla/vitest'
      const test = plain.extend({ brokerOptions: ${options} })
      async function send(brokers, acks) {
        const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer({ idempotent: acks < 0 })
        await producer.connect()
        await producer.send({ topic: 'orders', acks, messages: [{ value: 'tea' }] })
        await producer.disconnect()
      }`
    write(
      'each.finding.mjs',
      `${send}
       test('right', ({ broker }) => send(broker.brokers, -1))
       test('careless', ({ broker }) => send(broker.brokers, 0))
       test('red', async ({ broker }) => { await send(broker.brokers, -1); throw new Error('wrong sum') })`,
    )
    write('all.finding.mjs', `${send}\ntest('green', () => send([process.env.KAFKA_BROKERS], 0))`)
    write(
      'finding-setup.mjs',
      `import { brokerForAllTests } from 'ottla/vitest-setup'
       export default brokerForAllTests(${options})`,
    )
    const failureOf = (name, globalSetup) => {
      const test = { include: [`${name}.finding.mjs`], testTimeout: 60_000, globalSetup }
      const config = write(`${name}.config.mjs`, `export default ${JSON.stringify({ test })}`)
      return project.node([vitest, 'run', '--config', config], { NO_COLOR: '1' }).then(
        () => 'the run has passed',
        ({ stdout, stderr }) => `${stdout}${stderr}`,
      )
    }
    const each = await failureOf('each', [])
    expect(each).toMatch(/2 failed.*1 passed/)
    expect(each).toMatch(/> careless\n[\s\S]*acks-zero/)
    expect(each).toMatch(/wrong sum\n.*--seed 41/)
    expect(await failureOf('all', ['./finding-setup.mjs'])).toMatch(/1 passed[\s\S]*acks-zero/)
  })

  it('provides Jest with a setup, which takes options, and a teardown for the whole run', async () => {
    const code = `
      const setup = require('ottla/jest'), teardown = require('ottla/jest-teardown')
      void (async () => {
        await setup({}, { globals: { ottla: { topics: ['orders'], schemaRegistry: true } } })
        await fetch(process.env.SCHEMA_REGISTRY_URL + '/subjects')
        const [host, port] = process.env.KAFKA_BROKERS.split(':')
        const socket = require('node:net').connect(port, host)
        await new Promise((resolve) => socket.once('connect', resolve))
        socket.destroy()
        // This blocks the thread until the broker has answered.
        ;(await require('ottla').connectBroker()).clock.freeze()
        await teardown()
        console.log('done')
      })()`
    expect(await node(write('jest.cjs', code))).toBe('done')
  })
})

// The declarations refer to no optional package, so the smaller installation stands for both.
describe('the declarations of the package', { timeout: TIMEOUT_MS }, () => {
  const project = new Project(['--omit=optional'], TOOLS)
  const write = (name: string, text: string) => project.write(name, text)
  const node = (...args: string[]) => project.node(args)

  it('has the types of the last release', async () => {
    const release = LAST_RELEASE
    mkdirSync(project.path(release))
    extract(release, 'types', project.path(release))
    // Fixtures are both given and taken, so a program has those of `test` with today's broker.
    const fixtures = readFileSync(project.path(release, 'vitest.d.mts'), 'utf8')
    write(join(release, 'vitest.d.mts'), fixtures.replace(/'\.\/(contract|index)\.js'/, "'ottla'"))
    // Protected members would make a class differ from every other, even from its own copy.
    const container = readFileSync(project.path(release, 'testcontainers.d.ts'), 'utf8')
    write(join(release, 'testcontainers.d.ts'), container.replace(/^ *protected .*$/gm, ''))
    const lines = RELEASED.flatMap(([name, values], index) => {
      const file = name.split('/')[1] ?? 'index'
      const m = file.startsWith('vitest') ? 'm' : ''
      const declared = project.path(release, `${file === 'index' ? 'contract' : file}.d.${m}ts`)
      const types = [
        ...readFileSync(declared, 'utf8').matchAll(/^export (?:interface|type) (\w+)/gm),
      ]
        .filter(([, name = '']) => !isRemoved(name))
        .map(([, name = '']) => [name, name + (TYPE_ARGUMENTS[name] ?? '')] as const)
      return [
        `import * as now${index} from '${name}'`,
        `import * as then${index} from './${release}/${file}.${m}js'`,
        // Whatever took the value of the release takes today's.
        ...values.map((value) => `now${index}.${value} satisfies typeof then${index}.${value}`),
        ...types.map(([name, type]) => `export type ${name}${index} = now${index}.${type}`),
        // Whatever a program has built to a type of the release still has that type.
        ...types
          .filter(([name]) => !GROWING.includes(name))
          .map(([, type]) => `null! as then${index}.${type} satisfies now${index}.${type}`),
      ]
    })
    write('released.mts', lines.join('\n'))
    // The two versions declare the same global types.
    const checking = node(tsc, ...STRICT, '--skipLibCheck', 'released.mts')
    expect(await checking.catch(({ stdout, message }) => stdout || message)).toBe('')
  })

  it('has declarations that pass the strictest compiler settings', async () => {
    write(
      'types.mts',
      `import { type EmbeddedBroker, type StoredRecord, startBroker } from 'ottla'
       import { expect } from 'vitest'
       import { clusterTest, test } from 'ottla/vitest'
       import setup, { brokerForAllTests } from 'ottla/vitest-setup'
       import jestSetup from 'ottla/jest'
       import { matchers } from 'ottla/matchers'
       import { OttlaContainer } from 'ottla/testcontainers'
       expect.extend(matchers)
       const broker: EmbeddedBroker = await startBroker({ topics: [{ name: 'a', partitions: 2 }] })
       const brokers: string[] = broker.brokers
       const records: StoredRecord[] = await broker.waitForRecords('a', { count: 2 })
       const servers: string = (await new OttlaContainer('ottla', { schemaRegistry: true }).start()).schemaRegistryUrl
       const text: string | null | undefined = records[0]?.text()
       await broker.createTopics([]).then(broker.reset.bind(broker))
       const off: () => void = broker.on('topicCreated', ({ topic }) => topic.length)
       clusterTest('typed', async ({ cluster }) => {
         await (await cluster.moveLeader('a', 0, await cluster.leaderOf('a'))).kill()
         await expect(cluster).toReceiveRecord('a', { valueContaining: { n: 1 } })
       })
       test('typed', async ({ broker }) => {
         await broker.clock.advance('7d')
         await expect(broker).toReceiveRecord('a', { value: { n: 1 } }, { timeoutMs: 5 })
       })
       export { brokerForAllTests, brokers, jestSetup, off, servers, setup, text }`,
    )
    write(
      'wrong.mts',
      `import { startBroker } from 'ottla'
       const broker = await startBroker({ topics: [{}] })
       broker.on('nothing', () => {})`,
    )
    write(
      'matchers.mts',
      `import { matchers } from 'ottla/matchers'
       import { expect } from 'vitest'
       expect.extend(matchers)
       await expect({}).toHaveCaughtUp('g')`,
    )
    for (const file of ['types.mts', 'matchers.mts'])
      expect(await node(tsc, ...STRICT, file)).toBe('')
    await expect(node(tsc, ...STRICT, 'wrong.mts')).rejects.toMatchObject({
      stdout: expect.stringMatching(
        /wrong\.mts\(2,[\s\S]*TopicSpec'[\s\S]*wrong\.mts\(3,[\s\S]*"nothing"/,
      ),
    })
  })

  it('has the names of APIs and errors as types, and still takes them from a string', async () => {
    const start = `import { type ApiName, type ErrorName, type FaultRule, startCluster } from 'ottla'
       const { faults } = await startCluster()
       declare const name: string, names: string[], suffix: \`\${string}Fetch\`, isOn: boolean\n`
    write(
      'names.mts',
      `${start}
       faults.add({ api: 'Produce', action: { error: 'NOT_LEADER_OR_FOLLOWER' } })
       faults.add({ api: ['Fetch', 'ShareFetch'], action: { delayMs: 1 } })
       faults.add({ api: name, action: { error: name } })
       faults.add({ api: names, action: { hang: true } })
       faults.add({ api: ['Fetch', name], action: { drop: 'after' } })
       faults.add({ api: suffix, action: isOn ? { error: 'NONE' } : { drop: 'before' } })
       faults.add({ api: isOn ? 'Fetch' : ['Produce', 'Metadata'], action: { hang: true } })
       faults.add({ api: undefined, action: { hang: true } })
       const inferred = { api: 'Produce', action: { error: 'CORRUPT_MESSAGE' } }
       const loose: FaultRule = { api: name, action: { error: name } }
       const strict: FaultRule<ApiName, ErrorName> = { api: 'Fetch', action: { error: 'NONE' } }
       for (const rule of [inferred, loose, strict]) faults.add(rule)
       faults.add(inferred), faults.add(loose), faults.add(strict)
       export const add: (rule: FaultRule) => unknown = faults.add`,
    )
    const misspelt = [
      "faults.add({ api: 'Prodcue', action: { hang: true } })",
      "faults.add({ api: ['Fetch', 'Prodcue'], action: { hang: true } })",
      "faults.add({ api: name, action: { error: 'NOT_LEADER' } })",
      "faults.add({ api: 'Fetch', tiems: 1, action: { hang: true } })",
    ]
    write('misspelt.mts', start + misspelt.join('\n'))
    const output = await node(tsc, ...STRICT, 'names.mts', 'misspelt.mts').catch(
      ({ stdout }) => stdout,
    )
    expect(output.match(/^\w+\.mts\(\d+/gm), output).toEqual(
      misspelt.map((_, index) => `misspelt.mts(${index + 4}`),
    )
  })

  it('has declarations for compilers that ignore `exports`', () => {
    const { exports, typesVersions } = JSON.parse(
      readFileSync(project.path('node_modules/ottla/package.json'), 'utf8'),
    )
    for (const [name, [path]] of Object.entries<string[]>(typesVersions['*'])) {
      expect(path).toBe(exports[`./${name}`].types)
    }
  })
})
