import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { devNull, tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { reservedPorts } from '../../src/env/free-ports.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { Project, TIMEOUT_MS } from '../package/project.ts'
import { readPage, section } from './markdown.ts'
import { follow } from './reader.ts'
import { ShellCommand } from './shell.ts'
import { type Step, stepsOf } from './steps.ts'

const timeout = 3 * TIMEOUT_MS
const withPath = (folder: string) => ({ PATH: `${folder}${delimiter}${process.env['PATH']}` })

/** Stands for the reader's own suite. It fails without a broker. */
const SUITE: Step = { file: 'package.json', content: '{"scripts":{"test":"ottla cluster info"}}' }

/** Stands for a project with Testcontainers. `compat-tests/run without-docker` has Maven's. */
const withoutMaven = (step: Step): Step[] =>
  'command' in step && step.command.includes(' -- mvn test')
    ? [
        {
          file: 'containers.mjs',
          content: `import { GenericContainer } from '${import.meta.resolve('testcontainers')}'
            const kafka = new GenericContainer('apache/kafka:4.1.0').withExposedPorts(9092)
            await (await kafka.start()).stop()`,
        },
        { command: step.command.replace('mvn test', 'node containers.mjs') },
      ]
    : [step]

it.each(['README.md', 'docs/getting-started.md'])('%s works', { timeout }, async (page) => {
  const home = mkdtempSync(join(tmpdir(), 'ottla-reader-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const clone = join(home, 'ottla')
  mkdirSync(clone)
  const usual = async (key: string) =>
    (await new ShellCommand(`npm config get ${key}`, home).output()).trim()
  // Like a user who is not root, the reader cannot write to npm's own prefix.
  await follow([SUITE, ...stepsOf(readPage(page)).flatMap(withoutMaven)], clone, {
    HOME: home,
    npm_config_prefix: devNull,
    NPM_CONFIG_PREFIX: devNull,
    npm_config_globalconfig: await usual('globalconfig'),
    npm_config_userconfig: await usual('userconfig'),
    npm_config_cache: await usual('cache'),
  })
})

const withBroker = (code: string): Step[] => [
  {
    file: 'example.mjs',
    content: `import assert from 'node:assert/strict'
          import { startBroker } from 'ottla'
          const broker = await startBroker()
          ${code}
          await broker.close()`,
  },
  { command: 'node example.mjs' },
]

describe('with the installed package', { timeout }, () => {
  const project = new Project([], ['kafkajs', 'vitest', '@duckdb'])
  const run = (steps: Step[]) =>
    follow(steps, project.folder, withPath(project.path('node_modules/.bin')))

  it("the README's consumer gets its record", () =>
    run([
      ...stepsOf(section(readPage('README.md'), 'Give each test its own broker')),
      {
        command:
          'node node_modules/vitest/vitest.mjs run consumer --disableConsoleIntercept > printed',
      },
      { command: "grep 'got tea' printed" },
    ]))

  it('the examples of docs/reference/library.md work', () => {
    const alone = (code: string): Step[] => [
      {
        file: 'example.mjs',
        content: `import { connectBroker, startBroker, startCluster } from 'ottla'\n${code}`,
      },
      { command: 'ottla run --admin-port 0 -- node example.mjs' },
    ]
    const example = (code: string) =>
      (/await (start|connect)/.test(code) ? alone : withBroker)(code)
    return run(stepsOf(readPage('docs/reference/library.md'), example))
  })

  it('docs/concepts.md works', () => run(stepsOf(readPage('docs/concepts.md'))))

  it('docs/everyday.md works', () => run(stepsOf(readPage('docs/everyday.md'))))

  it("the README's cluster loses a leader", () => {
    const withCheck = (step: Step): Step[] => {
      const node = 'command' in step ? /cluster kill (\d)/.exec(step.command)?.[1] : undefined
      const leads = { command: `ottla topic describe payments | grep -E '^ +[0-9]+ +${node} '` }
      return node === undefined ? [step] : [leads, step]
    }
    return run(stepsOf(section(readPage('README.md'), 'Run three nodes')).flatMap(withCheck))
  })

  it('docs/guides/init.md works', () => run(stepsOf(readPage('docs/guides/init.md'))))

  it('docs/guides/faults.md works', () =>
    run(stepsOf(readPage('docs/guides/faults.md').split('\n## ')[0] ?? '')))

  it('docs/guides/production-bugs.md works', () =>
    run(stepsOf(readPage('docs/guides/production-bugs.md'))))

  // `compat-tests/run manual` has the other languages.
  it('docs/clients.md works in Node', () => {
    const page = readPage('docs/clients.md')
    return run(stepsOf(section(page, 'Connect your client') + section(page, 'Node')))
  })

  // `compat-tests/run replace-kafka` has the workflows.
  it('the commands of docs/replace-kafka-in-ci.md work', () =>
    run([SUITE, ...stepsOf(readPage('docs/replace-kafka-in-ci.md'), () => [])]))

  it('docs/testing.md works', () => {
    const vitest = { command: 'ln -s ../vitest/vitest.mjs node_modules/.bin/vitest' }
    return run([vitest, ...stepsOf(readPage('docs/testing.md'), withBroker)])
  })
})

describe('docs/troubleshooting.md', { timeout }, () => {
  const page = readPage('docs/troubleshooting.md')
  const project = new Project()
  const variables = () => withPath(project.path('node_modules/.bin'))
  const WITH_USER = 'ottla run --user ada:secret -- ottla topic list'
  const UNUSED = 'ottla run -- false'
  const PRODUCE = 'ottla produce orders --value tea'
  const WITH_TOKENS =
    '--set listeners=SASL_PLAINTEXT://127.0.0.1:0 --set sasl.enabled.mechanisms=OAUTHBEARER --set ottla.sasl.oauthbearer.unsecured=true'
  const BY_TOKEN =
    '-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER -X sasl.oauthbearer.token.endpoint.url=file:$PWD/token'
  const BACKLOG =
    '-c ottla.backlog.groups=g -c ottla.backlog.max.bytes=0 -c ottla.backlog.policy=refuse'

  it('has commands and a login that work', () => {
    const login = (content: string): Step[] => [
      { file: 'login', content },
      { command: `${WITH_USER} --command-config login` },
    ]
    const steps = [{ command: 'ottla serve --memory' }, ...stepsOf(page, login)]
    return follow(steps, project.folder, variables())
  })

  it('is headed by the messages that these mistakes cause', async () => {
    const network = new NodeNetwork({ logger: quietLogger })
    const [taken, open, closed] = await reservedPorts(network, '127.0.0.1', 3)
    project.write('token', 'a.b.c')
    const mistakes = [
      `ottla run --port ${taken} -- ottla serve --memory --port ${taken}`,
      'ottla run --data-dir taken -- ottla serve --port 0 --data-dir taken',
      'ottla run --set num.partitons=3 -- true',
      'ottla run --set principal.builder.class=my.Own -- true',
      'ottla run --set listener.name.other.ssl.client.auth=required -- true',
      UNUSED,
      `ottla topic list --brokers 127.0.0.1:${closed}`,
      `ottla run --port ${open} --set advertised.listeners=PLAINTEXT://127.0.0.1:${closed} -- ${PRODUCE} --brokers 127.0.0.1:${open}`,
      WITH_USER,
      `${WITH_USER} -X security.protocol=SASL_PLAINTEXT -X sasl.username=ada -X sasl.password=x`,
      `ottla run ${WITH_TOKENS} -- ottla topic list ${BY_TOKEN}`,
      'ottla run --tls -- ottla topic list',
      'ottla run --tls -- ottla topic list -X security.protocol=SSL',
      'ottla run -- ottla topic create orders --replication-factor 3',
      'ottla run -- ottla consume orders --exit',
      `ottla run --set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer -- ${PRODUCE}`,
      `ottla run --set message.max.bytes=100 -- ${PRODUCE}${'a'.repeat(100)}`,
      `ottla run --data-dir full --set ottla.log.reserve.bytes=${2 ** 50} -- ${PRODUCE}`,
      `ottla run --set ottla.memory.bytes=${2 ** 27} -- ottla topic create orders --partitions 5000`,
      `ottla run -- sh -c 'ottla topic create orders ${BACKLOG} && ${PRODUCE} && ${PRODUCE} -X default.api.timeout.ms=1000'`,
      'ottla run -- ottla sql "select 1"',
      'ottla run -- ottla subscription list',
    ]
    const headings = [...page.matchAll(/^### `(.+)`$/gm)].map(([, text]) => text!)
    expect(headings).toHaveLength(mistakes.length)
    // Four at a time, since several of them retry for seconds.
    const left = mistakes.entries()
    const provoke = async () => {
      for (const [index, line] of left) {
        const shown = await new ShellCommand(`! ${line} 2>&1`, project.folder, variables()).output()
        // The warning that no client has connected follows the message of a failed client.
        const before = shown.split('ottla: warning: no client')[0]!
        const message = line === UNUSED ? shown : before.slice(before.lastIndexOf('ottla: '))
        for (const part of headings[index]!.split('…')) expect.soft(message, line).toContain(part)
      }
    }
    await Promise.all(Array.from({ length: 4 }, provoke))
  })
})
