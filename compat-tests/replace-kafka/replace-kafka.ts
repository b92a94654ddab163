// Runs the suites of examples/replace-kafka with the steps of its workflows: those of after/ with
// the installed package, or with KAFKA=real those of before/ against Apache Kafka.
import { equal, match } from 'node:assert/strict'
import { delimiter, dirname, join } from 'node:path'
import { parse } from 'yaml'
import { type Area, check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { installedExample } from '../runner/installed-example.ts'
import { startCluster } from '../servers/cluster.ts'
import { target } from '../servers/server.ts'
import { exampleFile, examplePython, exampleRepository } from './toolchain.ts'

interface Job {
  readonly strategy?: { readonly matrix: { readonly nodes: readonly number[] } }
  readonly steps: readonly { readonly run?: string }[]
}

/** The command of each suite, and how it says that its test has run. */
const SUITES: readonly (readonly [Area, string, RegExp])[] = [
  ['admin', 'npm test', /Tests +1 passed \(1\)/],
  ['groups', 'pytest', /= 1 passed in /],
  ['transactions', 'mvn -B test', /Tests run: 1, Failures: 0, Errors: 0, Skipped: 0/],
]

const jobOf = (folder: string): Job => parse(exampleFile(`${folder}/ci.yml`)).jobs.test
const isReal = target() === 'real'
const { steps } = jobOf(isReal ? 'before' : 'after')
const { inFolder, jsonIn } = await installedExample('replace-kafka')
print({
  client: 'examples/replace-kafka',
  version: jsonIn('node_modules/ottla/package.json').version,
})
const installed = join(inFolder.cwd, 'node_modules/.bin')
const tools = {
  PATH: [dirname(examplePython()), installed, process.env['PATH']].join(delimiter),
  // The second option only shortens the start of Maven.
  MAVEN_OPTS: `-Dmaven.repo.local=${exampleRepository()} -XX:TieredStopAtLevel=1`,
  NO_COLOR: '1',
}

for (const nodes of jobOf('after').strategy?.matrix.nodes ?? []) {
  const kafka = isReal ? await startCluster({}, { nodes }) : undefined
  const environment = { ...tools, ...(kafka && { KAFKA_BROKERS: kafka.address }) }
  for (const [area, suite, passed] of SUITES) {
    await check(area, `${suite} on ${nodes === 1 ? 'one node' : `${nodes} nodes`}`, async () => {
      const commands = steps.flatMap((step) => (step.run?.endsWith(suite) ? step.run : []))
      equal(commands.length, 1)
      const command = commands.join().replace(/\$\{\{ matrix\.nodes \}\}/, String(nodes))
      const words = ['-c', `cd "$0" && ${command}`, inFolder.cwd]
      match((await run('sh', words, { environment })).stdout.toString(), passed)
    })
  }
  await kafka?.dispose()
}

if (!isReal) {
  await check('groups', 'pytest kills the leader of a partition', async () => {
    const command = 'ottla run --nodes 3 --topic orders -- pytest after/failover.py'
    const words = ['-c', `cd "$0" && ${command}`, inFolder.cwd]
    match((await run('sh', words, { environment: tools })).stdout.toString(), /= 1 passed in /)
  })
}
