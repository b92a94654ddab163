// Installs the packed package into a copy of examples/fraud, and runs its one command.
import { deepEqual } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { check, print } from '../runner/check.ts'
import { installedExample } from '../runner/installed-example.ts'

const { inFolder, jsonIn } = await installedExample('fraud')
print({
  client: 'examples/fraud on DuckDB',
  version: jsonIn('node_modules/@duckdb/node-api/package.json').version,
})

await check('transactions', 'npm start prints one alert for each burst', async () => {
  const output = execFileSync('npm', ['start', '--silent'], { ...inFolder, timeout: 120_000 })
  deepEqual(output.trim().split('\n'), [
    'card-4242: 6 payments in 6 shops, 12:00:50 to 12:01:10, 505 in all',
    'card-7311: 5 payments in 5 shops, 12:02:50 to 12:03:34, 805.5 in all',
    '735 payments, 0 late, 2 alerts',
  ])
})
