import { ottlaMain } from '../../compat-tests/servers/ottla.ts'
import { SeededRandom } from '../sim/seeded-random.ts'
import { checkAll, checkRights, OLD_COMMIT, whenInSync } from './checks.ts'
import { Clients, PARTITIONS } from './clients.ts'
import { Cluster, eventually } from './cluster.ts'
import { commandOf } from './guides.ts'
import { PASSWORD } from './node.ts'
import { neededBefore, PROCEDURES, type Step, shuffled } from './procedures.ts'

export interface StepReport {
  readonly step: Step
  readonly note: string
  readonly pauseMs: number
}

/** The program of the release with which the cluster begins. */
export const formerMain = process.env['OTTLA_FORMER_MAIN']

/** Carries out every procedure, in the order that the seed draws. Rejects at the first fault. */
export async function play(seed: number, report: (done: StepReport) => void): Promise<void> {
  const random = new SeededRandom(seed)
  const cluster = new Cluster(formerMain ?? ottlaMain)
  const clients = new Clients(cluster)
  const begun: Step[] = []
  // A leap of their clocks makes nodes take each other for dead, which is no pause of the step.
  const wait = () => clients.unmeasured(() => cluster.waitAnHour())
  const carryOut = async (step: Step): Promise<void> => {
    const needed = neededBefore(step, cluster)
    if (needed !== undefined) return carryOut(needed).then(() => carryOut(step))
    begun.push(step)
    const note = await PROCEDURES[step](cluster, random.fork(), wait)
    await wait()
    await checkAll(cluster, clients)
    report({ step, note, pauseMs: clients.takeLongestPauseMs() })
  }
  try {
    await (seed % 2 === 1 ? cluster.startOne() : cluster.startThree())
    await setUp(cluster, clients)
    if (cluster.nodes.length === 1) await carryOut('grow').then(() => carryOut('replace a disk'))
    const early = begun.length
    // `Object.keys` forgets the type of the keys.
    for (const step of shuffled(Object.keys(PROCEDURES) as Step[], random)) {
      if (step !== 'grow' && !begun.includes(step, early)) await carryOut(step)
    }
  } catch (cause) {
    const steps = ['set-up', ...begun].join(', ')
    throw new Error(`SEED=${seed} (${steps}): ${cause}\nlogs: ${cluster.saveLogs()}`, { cause })
  } finally {
    await clients.stop().finally(() => cluster.dispose())
  }
}

async function setUp(cluster: Cluster, clients: Clients): Promise<void> {
  await whenInSync(cluster)
  await cluster.type(`ottla topic create history orders -p ${PARTITIONS.length}`)
  await cluster.type(commandOf('security', 'ottla user create shop'), PASSWORD)
  const allow = (operation: string, ours = {}) =>
    cluster.type(
      commandOf('security', `ottla acl create --allow shop --operation ${operation}`, ours),
    )
  await allow('write', { orders: 'orders -t history' })
  await allow('read')
  await allow('read', { shop: 'guest', orders: 'history' })
  for (const node of cluster.nodes) await eventually(() => checkRights(node))
  await clients.start()
  await clients.checkProgress()
  await cluster.type(
    `ottla kafka-consumer-groups --group audit --topic history --reset-offsets --to-offset ${OLD_COMMIT} --execute`,
  )
  clients.takeLongestPauseMs()
}
