import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { codeHash } from '../../compat-tests/runner/checkout.ts'
import { suites } from '../../compat-tests/runner/suites.ts'
import { INSTANCE_LIST } from '../instance-list.ts'
import { root } from '../repository/sources.ts'
import { ACTION, runAction } from './action-job.ts'
import { npm, pack, variablesForNpm } from './pack.ts'
import { TIMEOUT_MS } from './project.ts'

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const timeout = 3 * TIMEOUT_MS
const FILE = `ottla-${manifest.version}.tgz`
const TAG = `release-${manifest.version}`

describe.runIf(process.platform !== 'win32')('a release', { timeout }, () => {
  let home = ''
  const at = (...parts: string[]) => join(home, ...parts)

  async function run(folder: string, program: string, ...args: string[]): Promise<string> {
    const repository = { GITHUB_SERVER_URL: 'https://example.com', GITHUB_REPOSITORY: 'a/ottla' }
    const env = { ...variablesForNpm(), ...INSTANCE_LIST, ...repository }
    return (await promisify(execFile)(program, args, { cwd: at(folder), env })).stdout.trim()
  }
  const settings = ['user.name=a', 'user.email=a@example.com', 'commit.gpgSign=false']
  const git = (...args: string[]) =>
    run('package', 'git', ...settings.flatMap((each) => ['-c', each]), ...args)
  const release = (...flags: string[]) =>
    run(
      'package',
      process.execPath,
      ...[join(root, 'scripts/release.ts'), '--push', at('remote.git'), ...flags],
    )

  // The repository has the build of the checkout, since a new one would take a minute.
  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'ottla-releasing-'))
    await run('', 'tar', '-xzf', await pack(home))
    for (const path of [ACTION, '.gitignore', 'package-lock.json']) {
      cpSync(join(root, path), at('package', path), { recursive: true })
    }
    const scripts = { ...manifest.scripts, build: 'exit 0' }
    writeFileSync(at('package/package.json'), JSON.stringify({ ...manifest, scripts }))
    await run('', 'git', 'init', '--bare', 'remote.git')
    await git('init')
    await git('add', '.')
    await git('commit', '--message', 'sources')
    const pass = { failed: 0, code: codeHash(at('package')) }
    const tier = suites.filter(({ tier }) => tier === 'release')
    const results = Object.fromEntries(tier.map(({ name }) => [name, pass]))
    mkdirSync(at('package/compat-tests'))
    writeFileSync(at('package/compat-tests/results.json'), JSON.stringify(results))
    await git('add', '.')
    await git('commit', '--message', 'results')
    await git('update-ref', `refs/tags/v${manifest.version}`, 'HEAD')
    await git('push', at('remote.git'), 'HEAD')
    await release()
  }, timeout)
  afterAll(() => rmSync(home, { recursive: true }))

  it('has the packed file and its checksum, and leaves the branch as it was', async () => {
    const packed = readFileSync(at('package/release', FILE))
    expect(readFileSync(at('package/release', `${FILE}.sha256`), 'utf8')).toBe(
      `${createHash('sha256').update(packed).digest('hex')}  ${FILE}\n`,
    )
    expect([await git('status', '--porcelain'), await git('ls-files', 'dist')]).toEqual(['', ''])
  })

  it('has a tag with the packed files and the action, and without scripts or tools', async () => {
    const inRemote = (...args: string[]) => run('remote.git', 'git', ...args)
    const tagged = (await inRemote('ls-tree', '-r', '--name-only', TAG)).split('\n')
    const packed = await run('package/release', 'tar', '-tzf', FILE)
    expect(tagged.filter((path) => !path.startsWith(ACTION)).sort()).toEqual(
      packed
        .replaceAll(/^package\//gm, '')
        .split('\n')
        .sort(),
    )
    const { scripts, devDependencies, repository } = JSON.parse(
      await inRemote('show', `${TAG}:package.json`),
    )
    expect([scripts, devDependencies]).toEqual([undefined, undefined])
    expect(repository.url).toBe('git+https://example.com/a/ottla.git')
  })

  it.each([
    ['its tag in a project', 'tag', [], 'node_modules/.bin'],
    ['its tag globally', 'tag', ['--global', '--prefix=.'], 'bin'],
    ['its file globally', 'file', ['--global', '--prefix=.'], 'bin'],
  ])('is installed from %s without a warning', async (name, source, flags, bin) => {
    mkdirSync(at(name))
    writeFileSync(at(name, 'package.json'), '{}')
    const url = source === 'tag' ? `git+file://${at('remote.git')}#${TAG}` : undefined
    const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=warn']
    const words = [...flags, ...quiet, '--allow-git=root', url ?? at('package/release', FILE)]
    const { stderr } = await npm(at(name), 'install', ...words)
    // Other warnings are about the settings of this machine.
    expect(stderr).not.toMatch(/ottla|remote\.git|script|deprecated|EBADENGINE|ERESOLVE/)
    const ottla = at(name, bin, 'ottla')
    const sent = await run(name, ottla, 'run', '--', ottla, 'produce', 't', '-v', 'a')
    expect(sent).toBe('sent 1 record to t')
  })

  it('has an action that starts a broker, and builds and caches nothing', async () => {
    await run('', 'git', 'clone', '--branch', TAG, 'remote.git', 'action')
    const values = await runAction(at('action'), at('job'), at('cache'))
    const ottla = (...words: string[]) => run('job', at('action/dist/main.js'), ...words)
    onTestFinished(async () => void (await ottla('stop')))
    const brokers = values.get('steps.start.outputs.brokers')!
    expect(await ottla('produce', 't', '-v', 'a', '-b', brokers)).toBe('sent 1 record to t')
    expect([at('cache'), at('action/node_modules')].filter(existsSync)).toEqual([])
  })

  it('is refused if an installed package has another version than the lock file', async () => {
    mkdirSync(at('package/node_modules/pino'), { recursive: true })
    onTestFinished(() => rmSync(at('package/node_modules'), { recursive: true }))
    writeFileSync(at('package/node_modules/pino/package.json'), '{ "version": "1.0.0" }')
    await expect(release()).rejects.toThrow(/run `npm ci`.* node_modules\/pino\n/)
  })

  it('can be repeated, but not with stale suites, or other contents under its version', async () => {
    await release()
    writeFileSync(at('package/README.md'), 'changed')
    await expect(release()).rejects.toThrow(/not committed:\s+M README\.md/)
    await git('commit', '--all', '--message', 'change')
    await expect(release()).rejects.toThrow(`HEAD lacks the tag v${manifest.version}`)
    await git('update-ref', `refs/tags/v${manifest.version}`, 'HEAD')
    const hasOtherContents = `the tag ${TAG} exists, with other contents`
    const afterPage = await release().then(String, ({ stderr }) => stderr)
    expect(afterPage).toContain(hasOtherContents)
    expect(afterPage).not.toContain('no pass')
    writeFileSync(at('package/a.ts'), '')
    await git('add', '.')
    await git('commit', '--message', 'code')
    await git('update-ref', `refs/tags/v${manifest.version}`, 'HEAD')
    const refusal = await release().then(String, ({ stderr }) => stderr)
    expect(refusal).toMatch(/no pass on this code: kafkajs, .*\n.*go on with --allow-stale/)
    expect(refusal).not.toContain('flink-seeds')
    await expect(release('--allow-stale')).rejects.toThrow(
      new RegExp(`kafkajs[^]*${hasOtherContents}`),
    )
  })
})
