// Random tables through the source and the sink, with the seeds from FIRST to LAST.
import { print } from '../runner/check.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { checkRandomAlters } from './random-alters.ts'
import { checkRandomCopy } from './random-copy.ts'

const [first = 0, last = first] = process.argv.slice(2).map(Number)
print({ client: 'the source and the sink of PostgreSQL', version: postgresVersion })
const server = await startPostgres({ fsync: 'off', autovacuum: 'off', timezone: 'UTC' })
try {
  for (let seed = first; seed <= last; seed++) {
    await checkRandomCopy(server, seed)
    await checkRandomAlters(server, seed)
  }
} finally {
  await server.dispose()
}
process.exit()
