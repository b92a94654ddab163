import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { ottlaMain } from '../../compat-tests/servers/ottla.ts'
import { CONTROLLER_PORT_DISTANCE } from '../../src/config/cluster-nodes.ts'
import { fill } from '../disk/full.ts'
import type { SeededRandom } from '../sim/seeded-random.ts'
import { checkSettings, whenAllVote, whenInSync } from './checks.ts'
import { type Cluster, eventually, OF_THREE } from './cluster.ts'
import { commandOf } from './guides.ts'
import type { Node } from './node.ts'

/** Lets an hour pass on the nodes' clocks. */
type Wait = () => Promise<void>
/** Carries out a procedure, and resolves to a note on what it has done. */
type Procedure = (cluster: Cluster, random: SeededRandom, wait: Wait) => Promise<string>

export const PROCEDURES = {
  grow,
  join,
  rebalance,
  drain,
  remove,
  'replace a disk': replaceDisk,
  'fill a disk': fillDisk,
  'change a setting': changeSetting,
  upgrade,
} satisfies Record<string, Procedure>
export type Step = keyof typeof PROCEDURES

/** Returns the step that has to come before this one, if any. */
export function neededBefore(step: Step, cluster: Cluster): Step | undefined {
  // The guide asks for an upgrade before new features are used.
  if ((step === 'join' || step === 'fill a disk') && cluster.main !== ottlaMain) return 'upgrade'
  if (step === 'drain' && inUse(cluster).length <= 3) return 'join'
  if (step !== 'remove') return undefined
  if (!cluster.nodes.some(({ isDrained }) => isDrained)) return 'drain'
  return needsVoter(cluster) ? 'join' : undefined
}

function inUse({ nodes }: Cluster): Node[] {
  return nodes.filter(({ isDrained }) => !isDrained)
}

function needsVoter(cluster: Cluster): boolean {
  return inUse(cluster).filter(({ isVoter }) => isVoter).length < 3
}

function joinCommand(node: Node, { address }: Node): string {
  const ours = { '127.0.0.1:9092': address, 9095: node.port, './fourth': './data' }
  const command = commandOf('cluster', 'ottla serve --join 127.0.0.1:9092 -p 9095', ours)
  return `${command}${node.isVoter ? ' --voter' : ''} -c server.properties`
}

/** Makes three nodes of a plain one. The restart is also its upgrade. */
async function grow(cluster: Cluster, random: SeededRandom, wait: Wait): Promise<string> {
  const first = cluster.nodes[0]!
  await first.process?.stop()
  cluster.main = ottlaMain
  first.command = `${commandOf('cluster', 'ottla serve --joinable')} ${first.options}`
  await first.start(cluster.main)
  for (const [port, folder] of Object.entries({ 9093: './second', 9094: './third' })) {
    const node = await cluster.newNode()
    const ours = { '127.0.0.1:9092': first.address, [port]: node.port, [folder]: './data' }
    const command = commandOf('cluster', `ottla serve --join 127.0.0.1:9092 -p ${port}`, ours)
    node.command = `${command} -c server.properties`
    await node.start(cluster.main)
    cluster.nodes.push(node)
    mayDropOptions(node, random)
  }
  await wait()
  Object.assign(cluster.settings, OF_THREE)
  return move(cluster, commandOf('cluster', 'ottla cluster rebalance --replicas'))
}

/** Later starts need none of --joinable, --join and --voter. */
function mayDropOptions(node: Node, random: SeededRandom): void {
  if (random.oneIn(2)) node.command = `ottla serve ${node.options}`
}

async function join(cluster: Cluster, random: SeededRandom): Promise<string> {
  const node = await cluster.newNode()
  node.isVoter = random.oneIn(2) || needsVoter(cluster)
  node.hadVoterOption = node.isVoter
  node.command = joinCommand(node, random.pick(cluster.nodes))
  await node.start(cluster.main)
  cluster.nodes.push(node)
  mayDropOptions(node, random)
  return `node ${node.id}${node.isVoter ? ', a voter' : ''}`
}

async function move(cluster: Cluster, command: string): Promise<string> {
  const { moves }: { moves: unknown[] } = JSON.parse(await cluster.type(`${command} --yes -o json`))
  return `${moves.length} moves`
}

function rebalance(cluster: Cluster): Promise<string> {
  return move(cluster, commandOf('cluster', 'ottla cluster rebalance'))
}

function drainCommand({ id }: Node): string {
  return commandOf('cluster', 'ottla cluster drain', { 3: id })
}

async function drain(cluster: Cluster, random: SeededRandom): Promise<string> {
  // The newest node may have nothing to give away.
  const node = random.pick(inUse(cluster).slice(0, -1))
  node.isDrained = true
  return `node ${node.id}, ${await move(cluster, drainCommand(node))}`
}

/** Follows the steps that a drain prints. */
async function remove(cluster: Cluster, random: SeededRandom, wait: Wait): Promise<string> {
  const node = random.pick(cluster.nodes.filter(({ isDrained }) => isDrained))
  const [, steps = ''] = (await cluster.type(`${drainCommand(node)} --yes`)).split('To retire it:')
  for (const line of steps.split('\n').map((each) => each.trim())) {
    if (line.startsWith('ottla ')) await wait().then(() => cluster.type(line))
    else if (line.includes('stop it')) {
      cluster.nodes = cluster.nodes.filter((other) => other !== node)
      await node.process?.stop()
    } else if (line.includes('take it out of controller.quorum.voters')) {
      for (const { properties } of cluster.nodes) {
        const voters = properties['controller.quorum.voters']?.split(',')
        const left = voters?.filter((voter) => !voter.startsWith(`${node.id}@`))
        if (left !== undefined) properties['controller.quorum.voters'] = left.join()
      }
    } else if (line.includes('Add the voters that have joined')) {
      const voters = cluster.nodes.filter((other) => other.isVoter && other !== node)
      const list = voters.map(
        ({ id, port }) => `${id}@127.0.0.1:${port + CONTROLLER_PORT_DISTANCE}`,
      )
      for (const { properties } of cluster.nodes) {
        if ('controller.quorum.voters' in properties)
          properties['controller.quorum.voters'] = list.join()
      }
    }
  }
  assert(!cluster.nodes.includes(node), `the steps do not stop the node: ${steps}`)
  return `node ${node.id}`
}

/** Replaces the disk of the oldest node, and that of another. */
async function replaceDisk(cluster: Cluster, random: SeededRandom): Promise<string> {
  const notes: string[] = []
  for (const node of shuffled([cluster.nodes[0]!, random.pick(cluster.nodes.slice(1))], random)) {
    await node.process?.stop()
    node.replaceDisk()
    const isJoinable = node.command.includes('--joinable')
    const joins = !isJoinable && !('controller.quorum.voters' in node.properties)
    if (joins) {
      // Only its disk knew its id, and the node that it has joined may be gone.
      const { address } = random.pick(cluster.nodes.filter((other) => other !== node))
      const ours = { 'node.id=1': `node.id=${node.id}`, '127.0.0.1:9093': address }
      const command = commandOf('cluster', 'ottla serve --set node.id', ours)
      node.command = `${command}${node.hadVoterOption ? ' --voter' : ''} ${node.options}`
    }
    await node.start(cluster.main)
    await whenInSync(cluster)
    await whenAllVote(cluster)
    // The first node comes back with --join the next time.
    if (isJoinable) node.command = `ottla serve ${node.options}`
    notes.push(`node ${node.id} ${joins ? 'with --join' : 'as usual'}`)
  }
  return notes.join(', ')
}

/** Another program takes the last byte, and the operator gives up the records of a topic. */
async function fillDisk(cluster: Cluster, random: SeededRandom): Promise<string> {
  const node = random.pick(inUse(cluster))
  if (!node.hasVolume) return 'LEFT OUT, since no tmpfs can be mounted'
  const others = inUse(cluster).filter((other) => other !== node)
  const replicas = [node, ...others.slice(0, 2)].map(({ id }) => id).join(':')
  await cluster.type(`ottla kafka-topics --create --topic bulk --replica-assignment ${replicas}`)
  await cluster.type('ottla produce bulk', `${'x'.repeat(500_000)}\n`.repeat(32))
  await whenInSync(cluster)
  const foreignFile = joinPath(node.dataDirectory, 'foreign')
  fill(foreignFile)
  await eventually(async () => {
    const bulk = (await others[0]!.metadata()).topics.find(({ name }) => name === 'bulk')
    assert.notEqual(bulk?.partitions[0]?.leaderId, node.id, 'the full node goes on leading')
  })
  const deletion = 'ottla topic delete bulk'
  const remedy = random.pick([
    `${commandOf('disks', 'ottla topic trim')} bulk`,
    'ottla config set -t bulk retention.ms=1',
    deletion,
  ])
  const isKilled = random.oneIn(3)
  if (isKilled) await node.process?.kill()
  await Promise.all([isKilled && node.start(cluster.main), cluster.type(remedy)])
  await whenInSync(cluster)
  rmSync(foreignFile)
  if (remedy !== deletion) await cluster.type(deletion)
  return `node ${node.id}, ${isKilled ? 'kill -9, ' : ''}${remedy}`
}

/** Changes one setting while the nodes run, and another in their files. */
async function changeSetting(cluster: Cluster, random: SeededRandom, wait: Wait): Promise<string> {
  const command = commandOf('recovery', 'ottla config set')
  await cluster.type(command)
  const [liveKey = '', liveValue = ''] = command.split(' ').at(-1)!.split('=')
  cluster.settings[liveKey] = liveValue
  for (const node of cluster.nodes) await eventually(() => checkSettings(node, cluster.settings))
  const [key, value] = random.pick([
    ['log.retention.ms', String(365 * 24 * 3_600_000)],
    ['offsets.retention.minutes', '100000'],
    ['message.max.bytes', '2000000'],
  ] as const)
  cluster.settings[key] = value
  for (const node of cluster.nodes) node.properties[key] = value
  await restartEach(cluster, random, wait)
  return `${key}=${value}`
}

async function upgrade(cluster: Cluster, random: SeededRandom, wait: Wait): Promise<string> {
  const former = cluster.main
  cluster.main = ottlaMain
  await restartEach(cluster, random, wait)
  return former === ottlaMain ? 'ONLY RESTARTS, with the same build' : `from ${former}`
}

async function restartEach(cluster: Cluster, random: SeededRandom, wait: Wait): Promise<void> {
  const underReplicated = commandOf('upgrading', 'ottla kafka-topics --describe')
  for (const [at, node] of shuffled(cluster.nodes, random).entries()) {
    if (at === 1) await wait().then(() => whenInSync(cluster))
    await node.process?.stop()
    await node.start(cluster.main)
    await eventually(async () => assert.equal(await cluster.type(underReplicated), ''))
  }
}

export function shuffled<T>(items: readonly T[], random: SeededRandom): T[] {
  const left = [...items]
  return items.flatMap(() => left.splice(random.below(left.length), 1))
}
