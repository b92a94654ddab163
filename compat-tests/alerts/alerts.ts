// The shipped alerts in a real Prometheus. An argument is a pattern that chooses checks by name.
import { print } from '../runner/check.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { checkHarms } from './harms.ts'
import { checkSilence } from './silence.ts'

print({ client: 'alerts and remedies, with Prometheus and PostgreSQL', version: postgresVersion })
const only = new RegExp(process.argv[2] ?? '')
const server = await startPostgres({ fsync: 'off', max_connections: '200' })
try {
  if (only.test('a healthy pipeline')) await checkSilence(server)
  await checkHarms(server, only)
} finally {
  await server.dispose()
}
process.exit(0)
