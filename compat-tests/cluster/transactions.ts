import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { check, isLine, print } from '../runner/check.ts'
import { clientJars, compatFolder, kafkaVersion } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { KafkajsWriter } from './kafkajs-writer.ts'

// Runs transactions of kafkajs and the Java client while each node fails once: it is killed, or it
// is suspended and resumes while it still considers itself the leader.

/** Number of transactions that each client must commit before the next fault. */
const STEP = 10
/** The node that is suspended instead of killed. */
const STANDS_STILL = 2

/**
 * Runs the Java client in its own process, which prints the number of committed transactions, and
 * finally its result.
 */
class JavaWriter {
  committed = 0
  readonly ended: Promise<void>
  readonly #child

  constructor(bootstrap: string) {
    const jars = join(clientJars(kafkaVersion), '*')
    const source = join(compatFolder, 'cluster/Transactions.java')
    this.#child = spawn('java', ['-Xmx256m', '-cp', jars, source, bootstrap], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.ended = new Promise((resolve) => this.#child.once('close', () => resolve()))
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      if (line.startsWith('committed ')) this.committed = Number(line.slice(10))
      else {
        const result: unknown = JSON.parse(line)
        if (isLine(result)) print(result)
      }
    })
  }

  end(): void {
    this.#child.stdin.end('end\n')
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }
}

print({ client: 'transactions in a cluster', version: kafkaVersion })
const cluster = await startCluster()
const java = new JavaWriter(cluster.address)
try {
  const kafkajs = new KafkajsWriter(cluster.address, 'written-by-kafkajs')
  const written = kafkajs.run()
  const test = 'kafkajs: while brokers die, no transaction is lost, duplicated or left open'
  await check('transactions', test, async () => {
    const goOn = async (why: string, clients: readonly { readonly committed: number }[]) => {
      const wanted = clients.map(({ committed }) => committed + STEP)
      const areThere = () => clients.every(({ committed }, index) => committed >= wanted[index]!)
      await until(`all clients commit ${why}`, areThere, 5 * timeoutMs)
    }
    await goOn('at first', [java, kafkajs])
    for (const { id, process } of cluster.nodes) {
      const standsStill = id === STANDS_STILL
      if (standsStill) process.pause()
      else await process.kill()
      // kafkajs (2.2) keeps asking a suspended leader, and does not refresh its metadata.
      await goOn(`without node ${id}`, standsStill ? [java] : [java, kafkajs])
      if (standsStill) process.resume()
      else await process.start()
      await goOn(`with node ${id} again`, [java, kafkajs])
    }
    kafkajs.end()
    await written
    await kafkajs.verify()
  })
  java.end()
  await java.ended
} finally {
  java.kill()
  await cluster.dispose()
}
process.exit()
