import { spawnSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../repository/sources.ts'
import { npm } from './pack.ts'

/** Returns a copy of the package as an installer leaves it if it runs no script. */
function unbuilt() {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-entries-')))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const name of ['package.json', 'scripts/entries']) {
    cpSync(join(root, name), join(folder, name), { recursive: true })
  }
  const node = (...words: string[]) =>
    spawnSync(process.execPath, words, { cwd: folder, env: {}, encoding: 'utf8' })
  return { folder, node }
}

it.each([
  ['the command', ['scripts/entries/main.js']],
  ['an import', ['--input-type=module', '-e', "import { startBroker } from 'ottla'"]],
  ['the script prepare', ['scripts/entries/prepare.js']],
])('%s says what to do if the package is not built', (_what, words) => {
  const { status, stderr } = unbuilt().node(...words)
  expect(stderr).toMatch(/Ottla is not built.*install the \.tgz file/s)
  expect(status).toBe(1)
})

it('the script prepare names the option that brings the tools which NODE_ENV has left out', () => {
  const { folder } = unbuilt()
  mkdirSync(join(folder, 'src'))
  const options = { cwd: folder, env: { NODE_ENV: 'production' }, encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(process.execPath, ['scripts/entries/prepare.js'], options)
  expect([status, stderr]).toEqual([1, expect.stringContaining('with --include=dev')])
})

it('npm pack builds only if a source has changed, and prints only the name of its file', async () => {
  const { folder } = unbuilt()
  const inFolder = (path: string) => join(folder, path)
  for (const name of ['src', 'protocol', 'dist', 'node_modules/esbuild']) {
    mkdirSync(inFolder(name), { recursive: true })
  }
  const manifest = JSON.parse(readFileSync(inFolder('package.json'), 'utf8'))
  manifest.scripts.build = 'echo building && echo {} > dist/package.json'
  writeFileSync(inFolder('package.json'), JSON.stringify(manifest))
  const countBuilds = async () => {
    const { stdout, stderr } = await npm(folder, 'pack', '--silent', '--foreground-scripts')
    expect(stdout.trim()).toBe(`ottla-${manifest.version}.tgz`)
    return stderr.split('building').length - 1
  }
  expect([await countBuilds(), await countBuilds()]).toEqual([1, 0])
  writeFileSync(inFolder('src/new.ts'), '')
  expect(await countBuilds()).toBe(1)
})

it.runIf(process.platform !== 'win32')(
  'the command runs dist/main.js as if it had been called',
  () => {
    const { folder, node } = unbuilt()
    const main = join(folder, 'dist/main.js')
    mkdirSync(join(folder, 'dist'))
    writeFileSync(join(folder, 'dist/package.json'), '{}')
    writeFileSync(main, 'console.log(process.argv.slice(1).join())')
    symlinkSync('scripts/entries/main.js', join(folder, 'kafka-topics.sh'))
    expect(node('scripts/entries/main.js', 'serve').stdout).toBe(`${main},serve\n`)
    expect(node('kafka-topics.sh', '--list').stdout).toBe(`${main},kafka-topics.sh,--list\n`)
  },
)
