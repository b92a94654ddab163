import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { compatFolder, kafkaVersion, streamsJars } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'

// Runs a Kafka Streams word count with processing.guarantee=exactly_once_v2, and kills a node every
// ten seconds.

const ROUNDS = 30
const ROUND_MS = 10_000
const DOWN_MS = 4_000
const DRAIN_MS = 300_000

const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms))

print({ client: 'Kafka Streams', version: kafkaVersion })
const jars = join(streamsJars(), '*')
const cluster = await startCluster()
const folder = mkdtempSync(join(tmpdir(), 'word-count-'))
try {
  await check('transactions', 'an exactly-once word count is exact while nodes die', async () => {
    const source = join(compatFolder, 'cluster/WordCount.java')
    const parameters = ['-Xmx512m', '-cp', jars, source, cluster.address, folder]
    const program = new Command('java', parameters, { keepsInput: true })
    for (let round = 0; round < ROUNDS; round++) {
      const { process: node } = cluster.nodes[round % 3]!
      await pause(ROUND_MS - DOWN_MS)
      await node.kill()
      await pause(DOWN_MS)
      await node.start()
    }
    program.child.stdin?.end('end\n')
    const { code, stdout, stderr } = await program.finish(DRAIN_MS)
    process.stderr.write(`${stdout}${stderr}`)
    if (code !== 0) throw new Error(stderr.slice(-2_000))
  })
} finally {
  await cluster.dispose()
  rmSync(folder, { recursive: true, force: true })
}
process.exit()
