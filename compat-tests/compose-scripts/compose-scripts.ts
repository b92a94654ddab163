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

await check('admin', 'calls that differ from those of the real tools get a warning', async () => {
  const calls = readFileSync(new URL('differing.txt', import.meta.url), 'utf8')
  for (const call of calls.trimEnd().split('\n')) {
    const make = `kafka-topics --create --topic "x$(tr -c a-zA-Z0-9 _ < out)"`
    const files = { 'setup.sh': `${call} > out\n${make}\n`, list: 'a.b:10\n cc 9\n' }
    const { topics, warnings } = await topicsOfOttla(files)
    notDeepEqual(topics, ofBash(files), `${call} is imitated well`)
    match(warnings.join('\n'), /setup\.sh line 1: /, `${call} gets no warning`)
  }
})

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const count = Number(process.env['OTTLA_TEST_RUNS'] ?? 150)
await check('admin', `${count} random scripts of the seed ${seed}`, async () => {
  for (const script of await randomScripts(seed, count)) {
    const files = { 'setup.sh': script }
    const { topics } = await topicsOfOttla(files)
    deepEqual({ topics, script }, { topics: ofBash(files), script })
  }
})
rmSync(home, { recursive: true })
