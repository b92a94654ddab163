// node test/releases/record.ts CHECKOUT
//
// Records what the release in that checkout promises, in a folder here, deletes the surface and the
// types of the release before, and raises the minor number of the version. The checkout must be
// built, with `npm ci`.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { OptionTable } from '../../src/cli/parse-options.ts'
import type { Route } from '../../src/http/router.ts'
import { archive, extract, fileOf, RELEASES } from './archives.ts'
import { contentOf, fill, resume } from './content.ts'
import { defaultsOf } from './defaults.ts'
import { DEPLOYMENTS } from './deployments.ts'
import { complaintAbout, keysOf, openPorts, type PortName, type Surface } from './surface.ts'

const checkout = resolve(process.argv[2] ?? '')
const main = join(checkout, 'dist/main.js')
const release = execFileSync('git', ['-C', checkout, 'rev-parse', 'HEAD']).toString().slice(0, 8)

const source = (path: string) => readFileSync(join(checkout, path), 'utf8')
const load = (path: string) => import(pathToFileURL(join(checkout, path)).href)
const save = (name: string, content: unknown) =>
  writeFileSync(fileOf(release, `${name}.json`), `${JSON.stringify(content, null, 2)}\n`)

async function inNewFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  await work(folder)
  rmSync(folder, { recursive: true })
}

function spelled(options: OptionTable): string {
  const { help: _, version: __, ...others } = options
  const words = Object.entries(others).flatMap(([name, { short, aliases = [], argument }]) => {
    const flags = [
      ...[name, ...aliases].map((each) => `--${each}`),
      ...(short ? [`-${short}`] : []),
    ]
    return flags.map((flag) => (argument === undefined ? flag : `${flag} X`))
  })
  return words.join(' ')
}

/** Returns the options of every command of the checkout, by the words that call it. */
async function optionTables(): Promise<[command: string, options: OptionTable][]> {
  const { COMMANDS, isKafkaCommand }: typeof import('../../src/cli/command-table.ts') = await load(
    'src/cli/command-table.ts',
  )
  const { loadBrokerCommand }: typeof import('../../src/cli/commands/dispatch.ts') = await load(
    'src/cli/commands/dispatch.ts',
  )
  const { loadKafkaTool, loadNoun }: typeof import('../../src/cli/tools/run-tool.ts') = await load(
    'src/cli/tools/run-tool.ts',
  )
  const { optionsOf }: typeof import('../../src/cli/tools/ottla/command.ts') = await load(
    'src/cli/tools/ottla/command.ts',
  )
  const tables: [string, OptionTable][] = []
  for (const row of COMMANDS) {
    const add = (verb: string, options: OptionTable) =>
      tables.push([`${row.name} ${verb}`.trim(), options])
    if (row.program === 'broker') {
      for (const [verb, options] of Object.entries((await loadBrokerCommand(row)).options))
        add(verb, options)
    } else if (isKafkaCommand(row)) {
      add('', (await loadKafkaTool(row)).options)
    } else {
      for (const [verb, command] of Object.entries((await loadNoun(row)).commands))
        add(verb, optionsOf(command))
    }
  }
  return tables
}

async function commands(): Promise<Surface['commands']> {
  const tables = await optionTables()
  const found = Object.fromEntries(tables.map(([command, options]) => [command, spelled(options)]))
  for (const [command, options] of Object.entries(found)) {
    const complaint = await complaintAbout(main, command, options)
    if (complaint !== undefined) throw new Error(`${command}: ${complaint}`)
  }
  return found
}

/** Returns a request for each route. 1 is a valid name, id and version. */
function requestsFor(table: readonly Route<unknown>[]): string[] {
  return table.map(([method, path]) => `${method} ${path.replace(/:\w+/g, '1')}`)
}

async function routes(): Promise<Surface['routes']> {
  const found = {
    // The routes of further brokers repeat the others.
    admin: requestsFor((await load('src/embed/admin/admin-api.ts')).adminApi().routes).filter(
      (route) => !route.includes('/brokers/1/'),
    ),
    metrics: [...requestsFor((await load('src/launch/probes.ts')).probeRoutes()), 'GET /metrics'],
    registry: requestsFor((await load('src/services/registry/routes.ts')).routes),
    console: ['GET /', ...requestsFor((await load('src/services/console/http-api.ts')).routes)],
  }
  const ports = await openPorts(main)
  try {
    for (const [port, list] of Object.entries(found)) {
      for (const route of list) {
        if (!(await ports.has(port as PortName, route))) throw new Error(`no route ${route}`)
      }
    }
  } finally {
    await ports.close()
  }
  return found
}

/** Reads the declarations, because `ottla/vitest` can only be loaded in a test. */
function exported(): Surface['exports'] {
  const found: Record<string, string[]> = {}
  const { exports } = JSON.parse(source('package.json'))
  const declaration = /^export (?:declare (?:const|function|class) (\w+)|\{ (\w+) \}|default|=)/gm
  for (const [name, { types }] of Object.entries<{ types?: string }>(exports)) {
    if (types === undefined) continue
    const matches = [...source(types).matchAll(declaration)]
    found[`ottla${name.slice(1)}`] = matches.map(([, own, passed]) => own ?? passed ?? 'default')
  }
  return found
}

mkdirSync(fileOf(release, ''), { recursive: true })
const surface: Surface = {
  commands: await commands(),
  keys: await keysOf(main),
  defaults: await defaultsOf(main),
  routes: await routes(),
  exports: exported(),
}
save('surface', surface)
const types = readdirSync(join(checkout, 'dist')).filter((name) => /\.d\.m?ts$/.test(name))
archive(release, 'types', join(checkout, 'dist'), [...types, 'package.json'])

for (const [name, deploy] of Object.entries(DEPLOYMENTS)) {
  console.log(name)
  await inNewFolder(async (folder) => {
    const deployment = await deploy(main, folder)
    await fill(deployment).finally(() => deployment.end())
    archive(release, name, folder)
  })
  // What the release itself finds in the archive is what all later ones have to find.
  await inNewFolder(async (folder) => {
    extract(release, name, folder)
    const deployment = await deploy(main, folder)
    const content = resume(deployment).then(() => contentOf(deployment))
    save(name, await content.finally(() => deployment.end()))
  })
}

for (const former of RELEASES.filter((each) => each !== release)) {
  for (const name of ['surface.json', 'types.tar.gz']) rmSync(fileOf(former, name), { force: true })
}

// What is committed from now on belongs to the next release.
const npm = (...args: string[]) =>
  execFileSync('npm', args, { cwd: join(import.meta.dirname, '../..') })
npm(
  'version',
  `0.${new Set([...RELEASES, release]).size - 1}.0`,
  '--no-git-tag-version',
  '--allow-same-version',
)
npm('run', 'docs')
