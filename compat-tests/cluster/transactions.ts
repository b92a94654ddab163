import { check, print } from '../runner/check.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { JavaWriter } from './java-writer.ts'
import { KafkajsWriter } from './kafkajs-writer.ts'
import { LiveReader } from './live-reader.ts'
import type { Writer } from './writer.ts'

// Runs transactions of kafkajs and the Java client, and a read_committed consumer of both, while
// each node fails once: it is killed, or it is suspended and resumes while it still considers
// itself the leader.

/** Number of transactions that each client must commit before the next fault. */
const STEP = 10
/** The node that is suspended instead of killed. */
const STANDS_STILL = 2

print({ client: 'transactions in a cluster', version: kafkaVersion })
const cluster = await startCluster()
const java = new JavaWriter(cluster.address)
const kafkajs = new KafkajsWriter(cluster.address, 'written-by-kafkajs')
const reader = new LiveReader(cluster.address, [java, kafkajs])

/** Waits until the writers have committed new transactions, and the consumer has read them. */
async function goOn(why: string, writers: readonly Writer[]): Promise<void> {
  const wanted = writers.map(({ committed }) => committed.length + STEP)
  const areThere = () => writers.every(({ committed }, index) => committed.length >= wanted[index]!)
  await until(`all clients commit ${why}`, areThere, 5 * timeoutMs)
  await reader.catchUp(writers, why)
}

async function failEachNode(): Promise<void> {
  await goOn('at first', [java, kafkajs])
  for (const { id, process } of cluster.nodes) {
    const standsStill = id === STANDS_STILL
    if (standsStill) process.pause()
    else await process.kill()
    try {
      // kafkajs (2.2) keeps asking a suspended leader, and does not refresh its metadata.
      await goOn(`without node ${id}`, standsStill ? [java] : [java, kafkajs])
    } finally {
      if (standsStill) process.resume()
      else await process.start()
    }
    await goOn(`with node ${id} again`, [java, kafkajs])
  }
}

try {
  const written = kafkajs.run()
  await check(
    'transactions',
    'after each fault, a live read_committed consumer advances on every partition',
    failEachNode,
  )
  kafkajs.end()
  java.end()
  await check(
    'transactions',
    'kafkajs: while brokers die, no transaction is lost, duplicated or left open',
    async () => {
      await written
      await kafkajs.verify()
    },
  )
  await java.ended
  await check(
    'transactions',
    'the live consumer never goes back, and gets exactly the committed records, in order',
    () => reader.verify(),
  )
  reader.printStalls()
} finally {
  java.kill()
  reader.kill()
  await cluster.dispose()
}
process.exit()
