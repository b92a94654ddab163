// Compares the topics that `--compose` finds in setup scripts with those that the real bash makes.
import { deepEqual, match, notDeepEqual } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import {
  type Files,
  installStandIns,
  programAt,
  topicsOfBash,
  topicsOfOttla,
} from './both-shells.ts'
import { randomScripts } from './random-script.ts'

const home = mkdtempSync(join(tmpdir(), 'ottla-scripts-'))
const bin = join(home, 'bin')
installStandIns(bin)
const version = execFileSync(programAt('bash'), ['-c', 'printf %s "$BASH_VERSION"']).toString()
print({ client: 'bash', version })
const ofBash = (files: Files) => topicsOfBash(mkdtempSync(join(home, 'run-')), bin, files)

const [, ...cases] = readFileSync(new URL('scripts.txt', import.meta.url), 'utf8').split(/^=== /m)
for (const text of cases) {
  const [[title = '', script = ''] = [], ...others] = text
    .split(/^--- /m)
    .map((part) => [part.slice(0, part.indexOf('\n')), part.slice(part.indexOf('\n') + 1)])
  const files = { 'setup.sh': script, ...Object.fromEntries(others) }
  await check('admin', title, async () => {
    const { topics, warnings } = await topicsOfOttla(files)
    const line = script.split('\n').findIndex((it) => it.endsWith('# warns')) + 1
    if (line > 0) return match(warnings.join('\n'), new RegExp(`setup\\.sh line ${line}: `))
    const expected = ofBash(files)
    notDeepEqual(expected, [])
    deepEqual({ topics, warnings }, { topics: expected, warnings: [] })
  })
}

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const count = Number(process.env['OTTLA_TEST_RUNS'] ?? 150)
await check('admin', `${count} random scripts of the seed ${seed}`, async () => {
  for (const script of randomScripts(seed, count)) {
    const files = { 'setup.sh': script }
    const { topics } = await topicsOfOttla(files)
    deepEqual({ topics, script }, { topics: ofBash(files), script })
  }
})
rmSync(home, { recursive: true })
