// Every outside server through every fault. Two arguments choose rows and faults, as patterns.
import { check, print } from '../runner/check.ts'
import { postgresVersion } from '../servers/postgres.ts'
import { CLIENTS } from './clients.ts'
import { crashChecks } from './crashes.ts'
import { FAULTS, Trial } from './faults.ts'
import { schemaChecks } from './schemas.ts'
import { slowServerChecks } from './slow-servers.ts'
import { statementChecks } from './statements.ts'

const [, , servers = '', faults = ''] = process.argv
const chosen = <Value>(table: Readonly<Record<string, Value>>, pattern: string) =>
  Object.entries(table).filter(([name]) => name.match(pattern))

process.setMaxListeners(0)
print({ client: 'outside servers behind a relay that fails', version: postgresVersion })
const trials: [server: string, trial: Trial][] = []
for (const [server, start] of chosen(CLIENTS, servers))
  trials.push([server, new Trial(server, await start())])
// The rows run side by side, since they mostly wait.
const running = trials.map(async ([server, trial]) => {
  for (const [name, fault] of chosen(FAULTS, faults)) {
    await check('network', `${server}: ${name}`, async () => {
      await trial.settle()
      await fault(trial, trial.client.relay).catch(async (error: unknown) => {
        throw new Error(`${error}; it says: ${(await trial.client.notices()) || 'nothing'}`)
      })
      console.log(`${server}: ${name}: ${trial.seen.join(', ')}`)
    })
  }
})
const statements = 'statements'.match(servers) ? chosen(await statementChecks(), faults) : []
await Promise.all([...running, ...statements.map(([name, body]) => check('network', name, body))])
// These only look like faults. They use released interfaces alone, and so run on any release.
const LOOK_ALIKES = {
  'slow servers': slowServerChecks,
  crashes: crashChecks,
  schemas: schemaChecks,
}
for (const [, checks] of chosen(LOOK_ALIKES, servers))
  await Promise.all(chosen(checks, faults).map(([name, body]) => check('network', name, body)))
process.exit()
