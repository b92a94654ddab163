// The Postgres sink on a real server, batch by batch. An argument chooses checks by their names.
import { print } from '../runner/check.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { draftChecks } from './drafts.ts'
import { runChecks } from './harness.ts'
import { checkInWorker } from './in-worker.ts'
import { offsetChecks } from './offsets.ts'
import { orderChecks } from './order.ts'
import { checkRandomAlters } from './random-alters.ts'
import { checkRandomCopy } from './random-copy.ts'
import { standInChecks } from './stand-ins.ts'
import { tableChecks } from './tables.ts'
import { tombstoneChecks } from './tombstones.ts'
import { valueChecks } from './values.ts'

print({ client: 'the sink to PostgreSQL', version: postgresVersion })
const server = await startPostgres({ fsync: 'off', deadlock_timeout: '50ms', timezone: 'UTC' })
try {
  const checks = {
    ...tableChecks,
    ...valueChecks,
    ...standInChecks,
    ...orderChecks,
    ...offsetChecks,
    ...draftChecks,
    ...tombstoneChecks,
  }
  await runChecks(server, checks, process.argv[2])
  if ('random'.includes(process.argv[2] ?? '')) {
    for (const seed of [0, 1, 2]) await checkRandomCopy(server, seed)
    for (const seed of [0, 1, 2]) await checkRandomAlters(server, seed)
  }
  if ('in a worker'.includes(process.argv[2] ?? '')) await checkInWorker(server)
} finally {
  await server.dispose()
}
