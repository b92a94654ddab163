// kafka-connect-py manages a connector of `ottla connect`, whose port asks for a login.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { startOttla } from '../servers/ottla.ts'
import { kafkaConnectPy, kafkaConnectPyVersion } from './toolchain.ts'
import { fileSink, produceLines, startWorker } from './worker.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-connect-api-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
const users = join(folder, 'users.properties')
writeFileSync(users, 'ann=secret\n')

print({ client: 'kafka-connect-py', version: kafkaConnectPyVersion })
const broker = await startOttla({ 'group.initial.rebalance.delay.ms': '0' })
await produceLines(broker.address)
const worker = await startWorker(broker.address, '--users', users)
try {
  const script = join(compatFolder, 'python/connect_checks.py')
  const words = [script, worker.url, JSON.stringify(fileSink(folder)), folder]
  const environment = { PYTHONPATH: kafkaConnectPy(), BOOTSTRAP: broker.address }
  process.stdout.write((await run('python3', words, { environment, deadlineMs: 240_000 })).stdout)
} finally {
  await worker.stop()
  await broker.dispose()
}
