// Installs the packed package into a copy of examples/ledger, and runs its one command.
import { deepEqual } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { installedExample } from '../runner/installed-example.ts'

const { inFolder, jsonIn } = await installedExample('ledger')
print({
  client: 'examples/ledger on kafkajs',
  version: jsonIn('node_modules/kafkajs/package.json').version,
})

await check(
  'idempotence',
  'npm start overdraws no account, and prints what the README says',
  async () => {
    const output = execFileSync('npm', ['start', '--silent'], { ...inFolder, timeout: 120_000 })
    const readme = readFileSync(join(inFolder.cwd, 'README.md'), 'utf8')
    deepEqual(output, /```text\n(20 withdrawals[^`]*)```/.exec(readme)?.[1])
  },
)
