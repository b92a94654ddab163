// last-release.ts kafkajs|examples
//
// Runs the suite `kafkajs` or the examples of the last release, as that release has them, against
// today's package. A failure is a break of what its manual shows, or a corrected result.
import { equal, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { stepsOf } from '../../test/docs/steps.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import type { Suite } from '../runner/suite.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { lastRelease, releaseWithTodaysPackage } from './checkout.ts'

const part = process.argv[2]
const release = lastRelease()
const folder = releaseWithTodaysPackage(release)
const table = pathToFileURL(join(folder, 'compat-tests/runner/suites.ts'))
const { suites }: { suites: readonly Suite[] } = await import(table.href)

/** The suite prints its checks where this program prints its own. */
function runSuite(name: string): Promise<void> {
  return check('admin', `the suite ${name} ends without errors`, async () => {
    const suite = suites.find((each) => each.name === name)
    ok(suite, `${release} has no such suite`)
    const { command, parameters, environment } = suite.prepare()
    const env = { ...process.env, ...environment, OTTLA_MAIN: ottlaMain }
    equal(spawnSync(command, parameters, { cwd: folder, env, stdio: 'inherit' }).status, 0)
  })
}

if (part === 'kafkajs') {
  await runSuite('kafkajs')
} else {
  const page = readFileSync(join(folder, 'examples/README.md'), 'utf8')
  const commands = stepsOf(page).filter((step) => 'command' in step)
  ok(commands.length > 0)
  // npx must run what is installed, and never fetch a package of that name.
  const environment = { npm_config_yes: 'false' }
  for (const { command, output } of commands) {
    await check('admin', command, async () => {
      const { stdout } = await run('sh', ['-c', command], { folder, environment, isGroup: true })
      if (output !== undefined) equal(stdout.toString(), output)
    })
  }
  // These examples have tests of their own, or need more than Node.
  for (const name of ['orders', 'replace-kafka', 'cdc']) await runSuite(name)
}
// The suites have printed their own names, and the last one counts.
print({ client: `${part} of release`, version: release })
