// Compares the topics that `--compose` finds in setup scripts with those that the real bash makes.
import { deepEqual, match, notDeepEqual, ok } from 'node:assert/strict'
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
import { randomCalls } from './random-call.ts'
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
    const topics = await topicsOfOttla(files)
    const line = script.split('\n').findIndex((it) => it.endsWith('# refused')) + 1
    if (line > 0) return match(String(topics), new RegExp(`^/app/setup\\.sh line ${line}: `))
    const expected = ofBash(files)
    notDeepEqual(expected, [])
    deepEqual(topics, expected)
  })
}

/** Compares scripts that are not refused, which at least the `share` of them must be. */
async function compare(scripts: readonly string[], share: number): Promise<void> {
  let followed = 0
  for (const script of scripts) {
    const files = { 'setup.sh': script, list: 'a.b:10\n cc 9\n\n#A,b,,c \nab-ab:x:' }
    const topics = await topicsOfOttla(files)
    if (typeof topics === 'string')
      match(topics, /^\/app\/setup\.sh line \d+: .*--skip-setup setup/)
    else {
      deepEqual({ topics, script }, { topics: ofBash(files), script })
      followed++
    }
  }
  ok(followed >= share * scripts.length, `only ${followed} of ${scripts.length} are followed`)
}

/** Returns a script that puts the output and the status of a call into the name of a topic. */
function showing(call: string): string {
  const letters = String.raw`tr ' \t\n:,#&/\\*?=%|["+^$(){}' STNCMHALBXQEPIJDUVWYZFG < out | tr ']' K`
  return `{\n${call}\n} > out\nstatus=$?\nkafka-topics --create --topic "x$(${letters})-$status"\n`
}

await check('admin', 'calls on which imitations go wrong are right or refused', async () => {
  const calls = readFileSync(new URL('differing.txt', import.meta.url), 'utf8')
  await compare(calls.trimEnd().split('\n').map(showing), 0)
})

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const count = Number(process.env['OTTLA_TEST_RUNS'] ?? 300)
await check('admin', `${count} random scripts of the seed ${seed}`, async () => {
  await compare(await randomScripts(seed, count), 0.6)
})
await check('admin', `${5 * count} random words and calls of the seed ${seed}`, async () => {
  await compare((await randomCalls(seed, 5 * count)).map(showing), 0.6)
})
rmSync(home, { recursive: true })
