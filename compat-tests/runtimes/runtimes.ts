// Installs the packed package with each installer, and uses it in each runtime and test runner.
// An argument is a regular expression that selects checks by their names.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stepsOf } from '../../test/docs/steps.ts'
import { pack } from '../../test/package/pack.ts'
import { check, print } from '../runner/check.ts'
import { compatFolder, nodeOf, npmSetting } from '../runner/toolchains.ts'
import * as commands from './commands.ts'
import { fromGit } from './from-git.ts'
import {
  BUN,
  type Installer,
  NPM,
  PLUG_N_PLAY,
  PNPM,
  Project,
  type Words,
  YARN_CLASSIC,
  YARN_MODULES,
} from './installers.ts'
import { TEST_RUNNERS, tool } from './toolchain.ts'

const POOLS = ['threads', 'forks', 'vmThreads', 'vmForks']
const ENVIRONMENTS = ['node', 'jsdom', 'happy-dom', 'edge-runtime']

const selected = new RegExp(process.argv[2] ?? '')
const work = mkdtempSync(join(tmpdir(), 'ottla-runtimes-'))
process.on('exit', () => rmSync(work, { recursive: true, force: true }))
const archive = await pack(work)
const manifest = JSON.parse(readFileSync(join(compatFolder, '../package.json'), 'utf8'))
const projects = new Map<Installer, Promise<Project>>()

async function install(installer: Installer): Promise<Project> {
  const dependencies = {
    ottla: `file:${archive}`,
    kafkajs: '2.2.4',
    '@duckdb/node-api': manifest.devDependencies['@duckdb/node-api'],
    ...([NPM, PLUG_N_PLAY].includes(installer) && TEST_RUNNERS),
  }
  const project = new Project(join(work, installer.name), installer, { dependencies })
  await project.run(installer.install())
  return project
}

async function checkIn(installer: Installer, what: string, use: (it: Project) => Promise<unknown>) {
  const name = `${installer.name}: ${what}`
  if (!selected.test(name)) return
  if (!projects.has(installer)) projects.set(installer, install(installer))
  await check('restart', name, async () => void (await use(await projects.get(installer)!)))
}

/** Checks the library, in a program that must end by itself, and the command. */
async function checkRuntime(installer: Installer, runtime: string, script: Words, ottla: Words) {
  await checkIn(installer, `the library in ${runtime}`, async (project) => {
    assert.match(await project.run([...script, 'program.mjs']), /all uses ran/)
  })
  for (const [name, use] of Object.entries(commands)) {
    await checkIn(installer, `${name} in ${runtime}`, (project) => use(project, ottla))
  }
}

const checkNode = (installer: Installer) =>
  checkRuntime(installer, 'Node', installer.node(), [...installer.exec(), 'ottla'])

const checkBun = () =>
  checkRuntime(BUN, 'Bun', [tool('bun'), '--no-install'], [...BUN.exec(), '--bun', 'ottla'])

async function checkDeno(): Promise<void> {
  const flags = ['--allow-all', '--cached-only', '--node-modules-dir=manual']
  const script: Words = [tool('deno'), 'run', ...flags]
  await checkRuntime(NPM, 'Deno', script, [...script, 'npm:ottla'])
  await checkIn(NPM, 'deno test', (it) => it.run([tool('deno'), 'test', ...flags, 'deno.test.mjs']))
}

async function checkTestRunners(installer: Installer, pools: string[], environments: string[]) {
  for (const environment of ['node', 'jsdom']) {
    const jest: Words = [...installer.exec(), 'jest', `--env=${environment}`]
    await checkIn(installer, `Jest with ${environment}`, (project) => project.run(jest))
  }
  for (const pool of pools) {
    for (const environment of environments) {
      const options = [`--pool=${pool}`, `--environment=${environment}`]
      await checkIn(installer, `Vitest with ${pool} and ${environment}`, async (project) => {
        const output = await project.run([...installer.exec(), 'vitest', 'run', ...options])
        assert.doesNotMatch(output, /prevents .* from exiting|Timeout terminating/)
      })
    }
  }
}

async function runTestOfReadme(project: Project): Promise<void> {
  const steps = stepsOf(readFileSync(join(compatFolder, '../README.md'), 'utf8'))
  const test = steps.find((step) => 'file' in step)!
  project.write(test.file, test.content)
  project.write('defaults.config.mjs', 'export default {}')
  const words = ['vitest', 'run', '--config=defaults.config.mjs', test.file]
  assert.match(await project.run([...NPM.exec(), ...words]), /Tests +1 passed/)
}

const version = `npm ${npmSetting('npm-version')}, Vitest ${TEST_RUNNERS.vitest}`
print({ client: `installers on Node ${process.versions.node},`, version })
await checkNode(PLUG_N_PLAY)
await checkBun()
for (const installer of [NPM, PNPM, YARN_MODULES, YARN_CLASSIC, BUN]) await checkNode(installer)
await checkDeno()
const bunTest: Words = [tool('bun'), 'test', '--no-install', '--timeout=120000', './bun.test.mjs']
await checkIn(BUN, 'bun test', (project) => project.run(bunTest))
await checkIn(NPM, "the README's test", runTestOfReadme)
await checkIn(NPM, 'an older Node is refused', async (project) => {
  for (const words of [['node_modules/.bin/ottla'], ['program.mjs']]) {
    await assert.rejects(project.run([nodeOf('22.24.0'), ...words]), /Ottla needs Node 26/)
  }
})
await checkTestRunners(NPM, POOLS, ENVIRONMENTS)
await checkTestRunners(PLUG_N_PLAY, ['forks'], ['node'])
for (const [name, use] of Object.entries(fromGit)) {
  const test = `from git: ${name}`
  if (selected.test(test)) await check('restart', test, () => use(mkdtempSync(join(work, 'git-'))))
}
