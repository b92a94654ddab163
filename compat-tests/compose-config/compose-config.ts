// Compares what --compose reads from a project with the output of `docker-compose config`.
// OTTLA_TEST_SEED generates other texts, and OTTLA_TEST_RUNS says how many files of them.
import { deepEqual, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import * as fc from 'fast-check'
import { Container } from '../../src/cli/compose/container.ts'
import { readProject } from '../../src/cli/compose/project.ts'
import { isActive } from '../../src/cli/compose/services.ts'
import { UsageError } from '../../src/cli/usage-error.ts'
import { check, print } from '../runner/check.ts'
import { PROJECTS, REFUSED, type Sample } from './projects.ts'
import { composeVersion, dockerCompose } from './toolchain.ts'

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 60)
const program = dockerCompose()
const root = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-compose-config-')))
const folder = join(root, '_My.Shop-1')

interface Mounted {
  readonly type?: string
  readonly source: string
  readonly target: string
}
interface Service {
  readonly image?: string
  readonly environment?: Record<string, string | null>
  readonly entrypoint?: readonly string[] | null
  readonly command?: readonly string[] | null
  readonly ports?: readonly { target: number; published?: string; protocol: string }[]
  readonly volumes?: readonly Mounted[]
  readonly configs?: readonly Mounted[]
  readonly secrets?: readonly Mounted[]
  readonly hostname?: string
  readonly container_name?: string
  readonly networks?: Record<string, { aliases?: string[] } | null>
  readonly working_dir?: string
  readonly network_mode?: string
  readonly deploy?: { replicas?: number }
}
type Files = Record<string, { file?: string; content?: string }>
type Config = { services: Record<string, Service>; configs?: Files; secrets?: Files }

/** Writes the files of a project, in which `%` stands for a dollar sign, and enters its folder. */
function write({ files }: Sample): void {
  process.chdir(root)
  rmSync(folder, { recursive: true, force: true })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text.replaceAll('%', '$'))
  }
  process.chdir(folder)
}

function choiceOf({ composeFiles = ['compose.yaml'], envFiles = [], profiles = [] }: Sample) {
  return { composeFiles, envFiles, profiles }
}

/** Returns the project as Compose reads it, or its reason to refuse it. */
function configOf(sample: Sample): Config | string {
  const { composeFiles, envFiles, profiles } = choiceOf(sample)
  const words = [
    ...composeFiles.flatMap((path) => ['--file', path]),
    ...envFiles.flatMap((path) => ['--env-file', path]),
    ...profiles.flatMap((name) => ['--profile', name]),
  ]
  const { status, stdout, stderr } = spawnSync(program, [...words, 'config', '--format=json'], {
    env: { HOME: root, ...sample.variables },
    encoding: 'utf8',
  })
  // The output is itself a Compose file, so its dollar signs are doubled.
  return status === 0 ? JSON.parse(stdout.replaceAll('$$', () => '$')) : stderr
}

function containersOf(sample: Sample): Container[] {
  const project = readProject(choiceOf(sample), { HOME: root, ...sample.variables }, readFileSync)
  return [...project.services.keys()]
    .map((name) => new Container(name, project, readFileSync))
    .filter((container) => isActive(container, project.profiles))
}

const setOf = (texts: readonly (string | undefined)[]) => [...new Set(texts.filter(Boolean))].sort()

function compareService(container: Container, service: Service, config: Config): void {
  const { name, problems, variables, ports } = container
  deepEqual(problems, [])
  const aliases = Object.values(service.networks ?? {}).flatMap((it) => it?.aliases ?? [])
  deepEqual(
    {
      name,
      image: container.field('image'),
      variables: Object.fromEntries([...variables].map(([key, { value }]) => [key, value])),
      words: container.commandLine,
      ports: setOf(ports.map(({ port, target }) => `${port}:${target}`)),
      names: setOf([...container.hostNames]),
      folder: container.workingFolder,
      network: container.field('network_mode'),
      replicas: container.field('deploy', 'replicas'),
    },
    {
      name,
      image: service.image,
      variables: Object.fromEntries(
        Object.entries(service.environment ?? {}).filter(([, value]) => value !== null),
      ),
      words: [...(service.entrypoint ?? []), ...(service.command ?? [])],
      ports: setOf(
        (service.ports ?? [])
          .filter(({ protocol }) => protocol === 'tcp')
          .map(({ published = '0', target }) => `${Number.parseInt(published, 10)}:${target}`),
      ),
      names: setOf([name, service.hostname, service.container_name, ...aliases]),
      folder: service.working_dir ?? '/',
      network: service.network_mode,
      replicas: service.deploy?.replicas?.toString(),
    },
  )
  const pathOf = (target: string) => {
    const path = container.hostPathOf(target)
    return path && resolve(path)
  }
  const volumes = service.volumes ?? []
  for (const { type, source, target } of volumes) {
    deepEqual(pathOf(target), type === 'bind' ? resolve(source) : undefined)
  }
  if (!volumes.some(({ target }) => target === '/gone')) deepEqual(pathOf('/gone'), undefined)
  for (const kind of ['configs', 'secrets'] as const) {
    for (const { source, target = source } of service[kind] ?? []) {
      const { file, content } = config[kind]?.[source] ?? {}
      const path = resolve(kind === 'secrets' ? '/run/secrets' : '/', target)
      deepEqual(content === undefined ? pathOf(path) : container.read(path, ''), content ?? file)
    }
  }
}

function compare(sample: Sample, config: Config): void {
  const containers = containersOf(sample)
  deepEqual(setOf(containers.map(({ name }) => name)), setOf(Object.keys(config.services)))
  for (const container of containers) {
    compareService(container, config.services[container.name]!, config)
  }
}

function isRefused(sample: Sample): boolean {
  try {
    return containersOf(sample).some(({ problems }) => problems.length > 0)
  } catch (error) {
    if (error instanceof UsageError) return true
    throw error
  }
}

/** Compares generated projects. Ottla may accept one that Compose refuses. */
async function compareAll(samples: fc.Arbitrary<Sample>): Promise<void> {
  let compared = 0
  const property = fc.property(samples, (sample) => {
    write(sample)
    const config = configOf(sample)
    if (typeof config === 'string') return
    compared++
    compare(sample, config)
  })
  await fc.assert(property, { seed, numRuns })
  ok(compared >= numRuns / 3, `Compose accepts only ${compared} of ${numRuns} files`)
}

print({ client: 'Docker Compose', version: composeVersion })

for (const [title, sample] of Object.entries(PROJECTS)) {
  await check('metadata', title, async () => {
    write(sample)
    const config = configOf(sample)
    ok(typeof config !== 'string', String(config))
    compare(sample, config)
  })
}

for (const [title, sample] of Object.entries(REFUSED)) {
  await check('metadata', `both refuse ${title}`, async () => {
    write(sample)
    deepEqual([typeof configOf(sample), isRefused(sample)], ['string', true])
  })
}

const variables = { SET: 'a b', EMPTY: '', SIGN: '$SET}' }
const joined = (part: fc.Arbitrary<string>, maxLength: number, separator = '') =>
  fc.array(part, { maxLength, size: 'max' }).map((parts) => parts.join(separator))
const name = fc.constantFrom('SET', 'EMPTY', 'SIGN', 'NONE', 'A', 'B')
const operator = fc.constantFrom(':-', '-', ':+', '+')
const { template } = fc.letrec<{ template: string }>((tie) => ({
  template: joined(
    fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom('x', ' ', '%%', '% ', '{', '}', '{}', ':', '-', '#', ' #', '\t#', '=', 'é'),
      fc.constantFrom('\\n', '\\\\', '\\%', '\\"', "\\'", '\\x', '\\0101'),
      name.map((it) => `%${it}`),
      name.map((it) => `%{${it}}`),
      fc.tuple(name, operator, tie('template')).map((parts) => `%{${parts.join('')}}`),
    ),
    4,
  ),
}))
const withValues = (values: readonly string[]) => {
  const lines = values.map((value, index) => `      V${index}: ${value}\n`)
  return { 'compose.yaml': `services:\n  a:\n    image: a\n    environment:\n${lines.join('')}` }
}
const several = <T>(part: fc.Arbitrary<T>) => fc.array(part, { minLength: 1, maxLength: 12 })

await check('metadata', 'generated references to variables', async () => {
  const quoted = template.map((text) => JSON.stringify(text))
  await compareAll(several(quoted).map((values) => ({ files: withValues(values), variables })))
})

await check('metadata', 'generated numbers', async () => {
  const digits = fc.constantFrom('0', '1', '7', '9', '000', '12345', '_', '.', 'e', 'x', 'o', 'b')
  const number = fc.tuple(fc.constantFrom('', '', '-', '+'), digits, joined(digits, 4))
  await compareAll(
    several(number.map((it) => it.join(''))).map((all) => ({ files: withValues(all) })),
  )
})

await check('metadata', 'generated commands in one text', async () => {
  const bare = fc.constantFrom('a', '2', ' ', ' ', '\n', '\\\n', '\\n', '\\"', '\\\\', '#', '%%A')
  const inside = joined(fc.oneof(bare, fc.constantFrom(';', '&&', '>', '%%(b c)', '`')), 4)
  const part = fc.oneof(
    { arbitrary: bare, weight: 8 },
    { arbitrary: inside.map((text) => `"${text}"`), weight: 3 },
    { arbitrary: inside.map((text) => `'${text}'`), weight: 2 },
    { arbitrary: fc.constantFrom(';', ' && ', '|', '>', '%%(b c)', '`b c`'), weight: 1 },
  )
  await compareAll(
    several(joined(part, 8)).map((commands) => {
      const services = commands.map((command, index) => [`s${index}`, { image: 'a', command }])
      return {
        files: { 'compose.yaml': JSON.stringify({ services: Object.fromEntries(services) }) },
      }
    }),
  )
})

await check('metadata', 'generated files of variables', async () => {
  const line = fc
    .tuple(
      fc.constantFrom('', '', 'export ', '  ', '# '),
      fc.constantFrom('A', 'B', 'C', 'SET', 'a.b'),
      fc.constantFrom('=', '=', ' = ', ': '),
      fc.constantFrom('', '"', "'"),
      template,
      fc.constantFrom('', '', ' ', ' # note', '\r'),
    )
    .map(([start, key, sign, quote, text, end]) => start + key + sign + quote + text + quote + end)
  const compose = `services: {a: {image: a, env_file: a.env, environment: ["X=%A|%B|%C"]}}`
  const file = joined(line, 6, '\n')
  await compareAll(
    fc.tuple(file, file).map(([usual, own]) => {
      return { files: { 'compose.yaml': compose, '.env': usual, 'a.env': own }, variables }
    }),
  )
})

process.chdir(tmpdir())
rmSync(root, { recursive: true })
