import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parse } from '@babel/parser'
import { isFunction, type Node, traverseFast } from '@babel/types'
import { describe, expect, it } from 'vitest'
import { root, type SourceFile, sourcesBelow, withoutComments, withoutStrings } from './sources.ts'

function offences(
  sources: readonly SourceFile[],
  pattern: RegExp,
  clean: (text: string) => string,
): string[] {
  return sources.flatMap((source) =>
    clean(source.text)
      .split('\n')
      .flatMap((line, index) =>
        pattern.test(line) ? [`${source.path}:${index + 1}: ${line.trim()}`] : [],
      ),
  )
}

const MAX_FUNCTION_LINES = 70

/** Returns the functions and methods above the cap, each named by its file and its own name. */
function longFunctionsIn({ path, text }: SourceFile): { name: string; lines: number }[] {
  if (text.split('\n').length <= MAX_FUNCTION_LINES) return []
  const found: { name: string; lines: number }[] = []
  const names = new Map<Node | null | undefined, Node | null | undefined>()
  const plugins = path.endsWith('x') ? (['typescript', 'jsx'] as const) : (['typescript'] as const)
  const file = parse(text, { sourceType: 'module', attachComment: false, plugins: [...plugins] })
  traverseFast(file, (node) => {
    if (node.type === 'VariableDeclarator') names.set(node.init, node.id)
    else if ('key' in node) names.set('value' in node ? node.value : node, node.key)
    if (!isFunction(node)) return
    const lines = node.loc!.end.line - node.loc!.start.line + 1
    if (lines <= MAX_FUNCTION_LINES) return
    const id = names.get(node) ?? ('id' in node ? node.id : undefined)
    const name = id ? text.slice(id.start!, id.end!) : '(anonymous)'
    found.push({ name: `${basename(path)} ${name}`, lines })
  })
  return found
}

const codeOnly = (text: string) => withoutStrings(withoutComments(text))
const asWritten = (text: string) => text

// These access the real environment, or run in the process of a test runner.
const outsideTheBroker = [
  'src/env/node/',
  'src/cli/main.ts',
  'src/cli/commands/',
  'src/cli/engine/',
  'src/embed/runners/',
  'src/services/console/page/',
  // Not code, but text with the names of Kafka's keys.
  'src/config/like/recorded/',
  'src/config/other-kafka-keys.ts',
]
const insideTheBroker = sourcesBelow('src').filter(
  (source) => !outsideTheBroker.some((path) => source.path.startsWith(path)),
)
// Except this file, which contains the forbidden words.
const everything = ['src', 'protocol', 'test', 'compat-tests', 'bench']
  .flatMap(sourcesBelow)
  .filter((source) => source.path !== 'test/repository/conventions.test.ts')

describe('conventions', () => {
  it('time, randomness and the process are accessed only through Env', () => {
    const banned =
      /\bDate\b|\bperformance\.|\bMath\.random\b|\bset(Timeout|Interval|Immediate)\b|\bprocess\.|\bconsole\./
    expect(offences(insideTheBroker, banned, codeOnly)).toEqual([])
  })

  it('no module exports a variable that changes, since bundles copy what they share', () => {
    const modules = ['src', 'protocol'].flatMap(sourcesBelow)
    expect(offences(modules, /^export (let|var)\b/, codeOnly)).toEqual([])
  })

  it('there are no any types, suppressed errors or TODO comments', () => {
    const banned = /\bas any\b|: any\b|<any>|any\[\]/
    expect(offences(everything, banned, codeOnly)).toEqual([])
    const silenced = /@ts-(ignore|nocheck|expect-error)|biome-ignore|eslint-disable/
    expect(offences(everything, silenced, asWritten)).toEqual([])
    const later = /\b(TODO|FIXME|XXX|HACK)\b/
    expect(offences(everything, later, asWritten)).toEqual([])
  })

  it('no test is skipped, focused or retried', () => {
    const banned = /\b(it|test|describe)\.(skip|only|todo|fails)\b|\bretry: *[1-9]/
    const tests = everything.filter((source) => source.path.endsWith('.test.ts'))
    expect(offences(tests, banned, codeOnly)).toEqual([])
  })

  it('no test measures time: it may set a deadline, and counts work or moves a clock', () => {
    const exceptions = {
      'test/disk/': 'programs that print their times, and judge none',
      'test/operator/': 'a program that prints its times, and judges none',
      'test/hostile/fuzz.ts': 'it prints how long it has run',
      'test/sim/run.ts': 'it prints how long it has run',
      'test/sim/world.': 'a deadline in processor time',
      'test/slow/year-of-services/year.ts': 'ages in days, on a clock that it moves itself',
      'test/hostile/process-usage.ts': 'only processor time shows that a request blocks the loop',
      'test/fuzz/parser.ts': 'only processor time shows what any parser has done with an input',
    }
    const tests = everything.filter(
      ({ path }) =>
        path.startsWith('test/') && !Object.keys(exceptions).some((one) => path.startsWith(one)),
    )
    const stopwatch = /\bperformance\.now\b(?!\(\) [+<>])|\bDate\.now\(\) - [a-z][\w.]*\b(?! \*)/
    expect(offences(tests, stopwatch, codeOnly)).toEqual([])
    const others = /\b(hrtime|cpuUsage|resourceUsage|monitorEventLoopDelay|process\.uptime)\b/
    expect(offences(tests, others, codeOnly)).toEqual([])
    const budgeted = tests.filter(({ text }) => /\b(cpuMs|processorUs)\(/.test(text))
    expect(budgeted.map(({ path }) => basename(path)).sort()).toEqual([
      'guided.ts',
      'hostile-client.ts',
      'hostile-suite.ts',
      'quick.test.ts',
    ])
  })

  it('no error is swallowed', () => {
    const banned = /catch *(\([^)]*\))? *\{ *\}|\.catch\(\(\) *=> *(\{ *\}|undefined|null)\)/
    expect(offences(sourcesBelow('src'), banned, codeOnly)).toEqual([])
  })

  it('one table names the topics of services', () => {
    const others = sourcesBelow('src').filter(({ path }) => path !== 'src/config/own-topics.ts')
    expect(offences(others, /(?<!_)_ottla_/, withoutComments)).toEqual([])
  })

  it('every module has a README and a specific name', () => {
    const broker = readdirSync(join(root, 'src'), { withFileTypes: true }).filter((entry) =>
      entry.isDirectory(),
    )
    expect(
      broker
        .map((module) => module.name)
        .filter((name) => !existsSync(join(root, 'src', name, 'README.md'))),
    ).toEqual([])
    const nameless = ['utils', 'util', 'common', 'helpers', 'shared', 'misc', 'lib']
    expect(broker.map((module) => module.name).filter((name) => nameless.includes(name))).toEqual(
      [],
    )
  })

  it('no source file has more than 600 lines, except those that are one thing', () => {
    const exceptions = {
      'src/broker/quorum/raft.ts': 'one state machine, whose safety is judged as a whole',
      'src/config/keys/group.ts': 'a table of keys',
      'src/config/keys/log.ts': 'a table of keys',
      'src/embed/contract/contract.ts':
        'the published types of the library, with their documentation',
    }
    const long = sourcesBelow('src').filter(({ text }) => text.trimEnd().split('\n').length > 600)
    expect(long.map(({ path }) => path).sort()).toEqual(Object.keys(exceptions))
  })

  it('no function has more than 70 lines, except those listed, which may only shrink', () => {
    const exceptions: Record<string, number> = {
      'batch-walk.ts walk': 75,
      'broker-context.ts makeBrokerContext': 95,
      'calls.ts compileCall': 73,
      'coordinators.ts makeCoordinators': 88,
      'fan-out.ts startFanOut': 79,
      'metadata-delta.ts replay': 99,
      'serve-parent.ts serveParent': 71,
      'sink.ts sinkOf': 79,
      'streaming-pull.ts streamingPullOf': 92,
      'subject.tsx Versions': 83,
      'topic-clients.ts topicClients': 122,
      'webhook.tsx WebhookForm': 85,
    }
    const long = sourcesBelow('src').flatMap(longFunctionsIn)
    expect(long.filter(({ name, lines }) => lines > (exceptions[name] ?? 0))).toEqual([])
    expect(long.map(({ name }) => name).sort()).toEqual(Object.keys(exceptions).sort())
  })

  it('files are kebab-case', () => {
    const names = everything.map((source) => source.path.split('/').at(-1)!)
    expect(
      names.filter((name) => !/^[a-z0-9]+(-[a-z0-9]+)*(\.(test|config|d|html))*\.tsx?$/.test(name)),
    ).toEqual([])
  })
})

describe('the repository', () => {
  const tracked = execFileSync('git', ['ls-files'], { cwd: root, encoding: 'utf8' })
    .trim()
    .split('\n')
    .filter((path) => path !== '')

  it('has only the expected files at the top level', () => {
    const allowed = new Set([
      'package.json',
      'package-lock.json',
      'tsconfig.json',
      'src',
      'protocol',
      'test',
      'compat-tests',
      'bench',
      'Dockerfile',
      'docs',
      'examples',
      'deploy',
      'scripts',
      'README.md',
      'CHANGELOG.md',
      'CONTRIBUTING.md',
      'LICENSE',
    ])
    const top = new Set(tracked.map((path) => path.split('/')[0]!))
    expect([...top].filter((name) => !name.startsWith('.') && !allowed.has(name))).toEqual([])
  })

  it('awaits each property of fast-check, which could not fail otherwise', () => {
    const tests = [...sourcesBelow('test'), ...sourcesBelow('compat-tests')]
    expect(offences(tests, /(?<!await |return |=> )\bfc\.assert\(/, withoutComments)).toEqual([])
  })

  it('has a lock file without download addresses', () => {
    const lock = readFileSync(join(root, 'package-lock.json'), 'utf8')
    expect(lock).not.toMatch(/"resolved": *"http/)
  })

  it('has no dependency with an install script, which would stop `pnpm add ottla`', () => {
    const lock = readFileSync(join(root, 'package-lock.json'), 'utf8')
    const packages: Record<string, { dev?: true; hasInstallScript?: true }> =
      JSON.parse(lock).packages
    const names = Object.keys(packages).filter((name) => name !== '')
    expect(names.filter((name) => packages[name]?.hasInstallScript && !packages[name].dev)).toEqual(
      [],
    )
  })
})
