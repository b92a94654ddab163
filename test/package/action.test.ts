// The action on a branch, which has only sources. release.test.ts has it at the tag of a release.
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
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../repository/sources.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { ACTION, runAction } from './action-job.ts'
import { npm } from './pack.ts'
import { TIMEOUT_MS } from './project.ts'

/** Returns a repository whose build needs a development dependency, and is counted in a file. */
async function repositoryIn(home: string): Promise<string> {
  const repository = join(home, 'repository')
  const files = {
    'package.json': JSON.stringify({
      scripts: { build: 'node -r tool -e 0' },
      devDependencies: { tool: 'file:scripts/tool' },
    }),
    'scripts/tool/package.json': '{ "name": "tool", "version": "1.0.0" }',
    'scripts/tool/index.js': `const fs = require('node:fs')
      fs.appendFileSync(${JSON.stringify(join(home, 'builds'))}, 'x')
      const filter = (path) => !path.endsWith('.compile-cache')
      fs.cpSync(${JSON.stringify(join(root, 'dist'))}, 'dist', { recursive: true, filter })`,
  }
  const empty =
    'src/a protocol/a docs/a deploy/maven/a tsconfig.json .npmrc README.md CHANGELOG.md'.split(' ')
  for (const [path, text = ''] of [...Object.entries(files), ...empty.map((each) => [each])]) {
    mkdirSync(dirname(join(repository, path!)), { recursive: true })
    writeFileSync(join(repository, path!), text)
  }
  cpSync(join(root, ACTION), join(repository, ACTION), { recursive: true })
  await npm(repository, 'install', '--package-lock-only', '--offline', '--no-audit')
  return repository
}

it.runIf(process.platform !== 'win32')(
  'the action builds once for each state of the sources, whatever NODE_ENV says',
  { timeout: 3 * TIMEOUT_MS },
  async () => {
    const home = mkdtempSync(join(tmpdir(), 'ottla-action-'))
    onTestFinished(() => rmSync(home, { recursive: true }))
    const repository = await repositoryIn(home)
    const variables = { NODE_ENV: 'production', npm_config_offline: 'true' }
    const buildsAfterJob = async (name: string) => {
      const job = join(home, name)
      const values = await runAction(repository, job, join(home, 'cache'), variables)
      const ottla = (...words: string[]) => new OttlaProcess(words, job).end()
      const listed = await ottla('topic', 'list', '-b', values.get('steps.start.outputs.brokers')!)
      expect([listed.code, (await ottla('stop')).code]).toEqual([0, 0])
      const built = values.get('steps.package.outputs.folder')!
      expect(existsSync(join(built, 'node_modules/tool'))).toBe(false)
      return readFileSync(join(home, 'builds'), 'utf8').length
    }
    expect([await buildsAfterJob('first'), await buildsAfterJob('second')]).toEqual([1, 1])
    writeFileSync(join(repository, 'src/a'), 'changed')
    expect(await buildsAfterJob('third')).toBe(2)
  },
)
