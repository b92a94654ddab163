import { isLoopback } from '../../base/loopback.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { unquote } from '../../config/settings.ts'
import { splitList } from '../../config/value.ts'
import { type Env, NetworkError } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import { UsageError } from '../usage-error.ts'
import { advertisedHosts, type ImageNode, quorumLines, SUGGESTED_PORT } from './image-node.ts'
import { ZooKeeperSession } from './zookeeper-session.ts'

/** How long to wait for a ZooKeeper that starts together with the brokers. */
const START_MS = 20_000
const ANSWER_MS = 3_000
const RETRY_MS = 200
/** How long to wait for other brokers to register, which have waited for the same ZooKeeper. */
const GATHER_MS = 1_000

/**
 * Rejects with `UsageError` if a new broker is one of several with the same `zookeeper.connect`. A
 * broker with data only logs a warning. So does a broker with the id 1, as most single brokers
 * have, so that its start does not wait for ZooKeeper.
 */
export async function requireOwnZooKeeper(node: ImageNode): Promise<void> {
  const { config, variables, env } = node
  const prefix = variables['KAFKA_CFG_ZOOKEEPER_CONNECT'] ? 'KAFKA_CFG_' : 'KAFKA_'
  const inFile = config.notices.unknown.find(({ key }) => key === 'zookeeper.connect')?.value
  const connect = unquote(variables[`${prefix}ZOOKEEPER_CONNECT`] || inFile || '').trim()
  if (connect === '') return
  const asking = problemOf(node, connect, prefix)
  if (node.stored() !== undefined || idOf(config) === '1') {
    void asking.then((problem) => problem && env.logger.warn({}, problem))
    return
  }
  const problem = await asking
  if (problem !== undefined) throw new UsageError(problem)
}

async function problemOf({ config, env }: ImageNode, connect: string, prefix: string) {
  const own = `${idOf(config)}@${advertisedHosts(config)[0] ?? ''}`
  const others = await othersAt(env, connect, own).catch((error: unknown) => {
    if (error instanceof NetworkError) return undefined
    throw error
  })
  if (others === undefined ? !looksLikeOneOfSeveral(config) : others.length === 0) return undefined
  const sign =
    others === undefined
      ? `by its id and the replication factor of its offsets, broker ${idOf(config)} is one of several. If it is not, remove ${prefix}ZOOKEEPER_CONNECT.`
      : `this broker is one of ${others.length + 1} that share the ZooKeeper at ${connect}.`
  const lines = quorumLines(config, prefix, others && votersOf([own, ...others]))
  return `${sign} Ottla forms no cluster through ZooKeeper. Give each broker an empty volume, and a quorum with lines like these:${lines}`
}

function idOf(config: BrokerConfig): string {
  return config.isSet('node.id') ? String(config.get('node.id')) : ''
}

/** Turns `ID@HOST` texts into voters. Returns undefined unless all ids and hosts are distinct. */
function votersOf(brokers: readonly string[]): string[] | undefined {
  const parts = brokers.flatMap((broker) => broker.split('@')).filter((part) => part !== '')
  if (new Set(parts).size < 2 * brokers.length) return undefined
  return brokers.map((broker) => `${broker}:${SUGGESTED_PORT}`).sort()
}

/**
 * Guesses without ZooKeeper whether this broker is one of several. No sign is enough alone, since
 * single brokers have any id, and some ask for three replicas. But on a single broker with all
 * these signs, Kafka would serve no group.
 */
function looksLikeOneOfSeveral(config: BrokerConfig): boolean {
  const key = 'offsets.topic.replication.factor'
  const id = config.get('node.id')
  if (id < 2 || id > config.get(key)) return false
  const numberIn = (host: string) => Number(/^[a-z][\w-]*(?<!\d)(\d+)(\.|$)/i.exec(host)?.[1])
  return config.isSet(key) || advertisedHosts(config).some((host) => numberIn(host) === id)
}

/**
 * Registers this broker in ZooKeeper for as long as it runs, and resolves to the other registered
 * brokers. Rejects with `NetworkError`.
 */
async function othersAt(env: Env, connect: string, own: string): Promise<string[]> {
  const [servers = '', ...chroot] = connect.split('/')
  const start = `ottla,${encodeURIComponent(chroot.filter(Boolean).join('/'))},`
  const session = await sessionWith(env, splitList(servers))
  const created = await inTime(env, session.create(`${start}${own},`))
  const namesAfter = async (delayMs: number) => {
    await pause(env.clock, delayMs)
    const names = await inTime(env, session.children())
    return names.filter((name) => name.startsWith(start) && name !== created)
  }
  const first = await namesAfter(GATHER_MS)
  if (first.length === 0) return []
  // Look again later: a container that this one replaces stays registered for 1.5 timeouts.
  const later = await namesAfter(1.5 * session.timeoutMs)
  if (!later.some((name) => first.includes(name))) return []
  return later.map((name) => name.split(',')[2] ?? '')
}

/** Opens a session. It retries only while a host is up and its ZooKeeper does not serve yet. */
async function sessionWith(env: Env, servers: readonly string[]): Promise<ZooKeeperSession> {
  const deadlineMs = env.clock.monotonicMs() + START_MS
  for (let round = 0; env.clock.monotonicMs() < deadlineMs; round++) {
    let isStarting = false
    for (const server of servers) {
      const [, host = '', port = 2181] = /^\[?(.*?)\]?(?::(\d{1,5}))?$/.exec(server) ?? []
      let session: ZooKeeperSession | undefined
      try {
        session = new ZooKeeperSession(await inTime(env, env.network.connect(host, Number(port))))
        await inTime(env, session.begin(env.clock))
        return session
      } catch (error) {
        session?.close()
        if (!(error instanceof NetworkError)) throw error
        isStarting ||= /^ECONN(REFUSED|RESET)$/.test(error.code) && !isLoopback(host)
      }
    }
    if (!isStarting) break
    if (round === 0) env.logger.info({ servers }, 'asking ZooKeeper for other brokers once it runs')
    await pause(env.clock, RETRY_MS)
  }
  throw new NetworkError('ETIMEDOUT', 'no ZooKeeper answers')
}

function inTime<Value>({ clock }: Env, work: Promise<Value>): Promise<Value> {
  const late = () => Promise.reject(new NetworkError('ETIMEDOUT', 'ZooKeeper does not answer'))
  return within(clock, ANSWER_MS, work, late)
}
