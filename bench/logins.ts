/**
 * New connections with TLS and SCRAM, beside another build. The client takes most of the time, so
 * this also counts the logins for each second of the broker's processor time.
 *
 *   node bench/logins.ts CHECKOUT [ROUNDS]
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import kafkajs from 'kafkajs'
import { ottlaMain } from '../compat-tests/servers/ottla.ts'
import { type Cluster, parseContender, startContender } from './contenders.ts'
import { median, printLine, processorMs } from './measuring.ts'

const [other, rounds = '9'] = process.argv.slice(2)
if (other === undefined) throw new Error('name another checkout that is built')
const CLIENTS = 8
const LOGINS = 50
const sasl = { mechanism: 'scram-sha-512', username: 'bench', password: 'secret' } as const
const settings = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SASL_SSL',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
}

async function start(name: string): Promise<Cluster> {
  const contender = { ...parseContender(name), settings }
  const cluster = await startContender(contender, 1, { hasTls: true })
  const words = [ottlaMain, 'user', 'create', sasl.username, '-b', cluster.address]
  execFileSync(process.execPath, words, { input: sasl.password })
  return cluster
}

async function measure({ tls, nodes }: Cluster): Promise<{ ms: number; brokerMs: number }> {
  const ssl = { ca: readFileSync(tls!.certificate) }
  const kafka = new kafkajs.Kafka({ brokers: [tls!.address], ssl, sasl })
  const [startMs, before] = [performance.now(), processorMs(nodes[0]!.pid)]
  const logIn = async () => {
    for (let done = 0; done < LOGINS; done++) {
      const admin = kafka.admin()
      await admin.connect()
      await admin.disconnect()
    }
  }
  await Promise.all(Array.from({ length: CLIENTS }, logIn))
  return { ms: performance.now() - startMs, brokerMs: processorMs(nodes[0]!.pid) - before }
}

const [own, theirs] = [await start('sync'), await start(`sync checkout=${other}`)]
try {
  const pairs = []
  for (let round = 0; round <= Number(rounds); round++) {
    pairs.push({ own: await measure(own), theirs: await measure(theirs) })
  }
  const warm = pairs.slice(1)
  printLine({
    perSecond: median(warm.map(({ own }) => (1000 * CLIENTS * LOGINS) / own.ms)),
    ratio: median(warm.map(({ own, theirs }) => theirs.ms / own.ms)),
    ratioByBrokerTime: median(warm.map(({ own, theirs }) => theirs.brokerMs / own.brokerMs)),
  })
} finally {
  await Promise.all([own.stop(), theirs.stop()])
}
