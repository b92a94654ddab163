import { describe, expect, it } from 'vitest'
import { noHttp } from '../no-http.ts'
import { directoryIdOf, feature, QuorumNode } from '../unit/broker/quorum/quorum-node.ts'
import { SimClock } from './clock.ts'
import type { SimulatedDisk } from './disk.ts'
import { SimLogger } from './logger.ts'
import { SimInternet } from './network.ts'
import { pacedDisk } from './paced-disk.ts'
import { World } from './world.ts'

const IDS = [1, 2, 3]
const PORT = 9093
const ports = new Map(IDS.map((id) => [id, PORT + id]))

/** A disk, and the id in its meta.properties. */
interface LabelledDisk {
  readonly label: string
  readonly content: SimulatedDisk
}

/** A machine whose process starts and crashes; a power cut loses data that was not synced. */
class Machine {
  readonly id: number
  disk: LabelledDisk
  node: QuorumNode | undefined
  longestSyncMs = 4
  readonly log: string[] = []
  readonly #world: World
  readonly #internet: SimInternet
  readonly #voters: ReadonlyMap<number, number>
  #clock: SimClock
  #life = 0

  constructor(world: World, internet: SimInternet, id: number, voters = ports) {
    this.id = id
    this.#voters = voters
    this.#world = world
    this.#internet = internet
    this.#clock = new SimClock(world, this.name)
    this.disk = this.emptyDisk(`disk-${id}`)
  }

  emptyDisk(label: string): LabelledDisk {
    const pace = () => ({ syncMaxMs: this.longestSyncMs, otherMaxMs: 1 })
    const content = pacedDisk(this.#world, this.name, pace)
    content.makeDirectory('/data')
    return { label, content }
  }

  get name(): string {
    return `node ${this.id}`
  }

  start(): void {
    const life = ++this.#life
    this.#clock = new SimClock(this.#world, this.name)
    const { label, content } = this.disk
    const node = new QuorumNode({
      id: this.id,
      disk: label,
      env: {
        clock: this.#clock,
        random: this.#world.random.fork(),
        disk: content,
        http: noHttp,
        network: this.#internet.networkOf(this.name),
        logger: new SimLogger(() => this.#world.nowMs, this.log),
      },
      port: PORT + this.id,
      voters: () => this.#voters,
      settings: { 'metadata.log.max.record.bytes.between.snapshots': '3000' },
    })
    const start = async () => {
      await content.syncDirectory('/')
      await node.listen()
      if (life === this.#life) this.node = node
      await node.start()
    }
    start().catch((error: unknown) => {
      if (life === this.#life) this.#world.fail(error)
    })
  }

  cutPower(): void {
    this.#life++
    this.#clock.stop()
    this.node = undefined
    this.#internet.kill(this.name)
    this.disk.content.cutPower()
  }
}

describe('a quorum whose machines lose power', () => {
  it('has at most one leader per epoch, and loses no committed records', async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const world = new World(seed)
      const internet = new SimInternet(world)
      const machines = IDS.map((id) => new Machine(world, internet, id))
      const acked: string[] = []
      const leaders = new Map<number, number>()
      let written = 0
      const write = () => {
        for (const { node } of machines) {
          if (node === undefined || !node.leads) continue
          const { leaderEpoch } = node.metadataLog
          const other = leaders.get(leaderEpoch) ?? node.id
          if (other !== node.id) world.fail(new Error(`two leaders in epoch ${leaderEpoch}`))
          leaders.set(leaderEpoch, node.id)
          const name = `f${++written}`
          node.metadataLog.append(feature(name)).committed.then(
            () => acked.push(name),
            () => world.note('not acknowledged'),
          )
        }
        world.schedule(20, 'write', write)
      }
      for (const machine of machines) machine.start()
      write()
      for (let round = 0; round < 12; round++) {
        await world.finish(world.sleep(300 + world.random.below(1_500)), 5_000, 'a while')
        // One, two or all three at once.
        const victims = machines.filter(() => world.random.below(2) === 0)
        for (const machine of victims) machine.cutPower()
        await world.finish(world.sleep(world.random.below(400)), 5_000, 'the dark')
        for (const machine of victims) machine.start()
      }
      const everybodyHasAll = () =>
        machines.every(({ node }) => {
          const features = node?.store.current.features
          return features !== undefined && acked.every((name) => features.has(name))
        })
      await world.runUntil(everybodyHasAll, 30_000, `agreement, SEED=${seed}`)
      expect(acked.length).toBeGreaterThan(50)
      expect(leaders.size).toBeGreaterThan(3)
      expect(machines.flatMap(({ node }) => node?.failures ?? [])).toEqual([])
    }
  })

  it.each([
    ['runs', 'found'],
    ['starts later', 'given up'],
  ])(
    'two nodes with new disks do not replace the metadata of a third one, which %s, until the former disks are %s',
    async (third, fate) => {
      for (let seed = 1; seed <= 3; seed++) {
        const world = new World(seed)
        const internet = new SimInternet(world)
        const machines = IDS.map((id) => new Machine(world, internet, id))
        const [last, ...victims] = machines
        const leader = () => machines.find(({ node }) => node?.leads)?.node
        const hasAll = ({ node }: Machine) => {
          if (!node?.store.current.features.has('one')) return false
          const { log, voters } = node.metadataLog.raft
          const knowsDisks = voters.voters.every(({ directoryId }) => directoryId !== '')
          return knowsDisks && log.durableOffset === log.endOffset
        }
        for (const machine of machines) machine.start()
        await world.runUntil(() => leader() !== undefined, 10_000, 'a leader')
        await world.finish(
          leader()!.metadataLog.append(feature('one')).committed,
          10_000,
          'a commit',
        )
        await world.runUntil(() => machines.every(hasAll), 10_000, 'everybody')

        for (const machine of machines) machine.cutPower()
        const former = victims.map(({ disk }) => disk)
        for (const machine of victims) machine.disk = machine.emptyDisk(`another-${machine.id}`)
        if (third === 'runs') last!.start()
        for (const machine of victims) machine.start()
        await world.finish(world.sleep(5_000), 10_000, 'elections')
        if (third === 'starts later') last!.start()
        await world.finish(world.sleep(12_000), 20_000, 'more elections')
        expect(leader()).toBeUndefined()
        for (const { label } of former) {
          const id = `its former disk, directory.id=${directoryIdOf(label)}`
          expect(last!.log.join()).toContain(`its vote belongs to ${id}`)
          const isTold = `the vote of this node belongs to ${id}`
          expect(victims.some(({ log }) => log.join().includes(isTold))).toBe(true)
        }

        for (const [index, machine] of victims.entries()) {
          const disk = former[index]!
          machine.cutPower()
          machine.disk = fate === 'found' ? disk : machine.emptyDisk(disk.label)
          machine.start()
        }
        await world.runUntil(() => machines.every(hasAll), 30_000, `the former state, SEED=${seed}`)
        expect(machines.flatMap(({ node }) => node?.failures ?? [])).toEqual([])
      }
    },
  )

  it('a start says which controllers it waits for, and continues when they answer', async () => {
    const world = new World(1)
    const internet = new SimInternet(world)
    const machines = IDS.map((id) => new Machine(world, internet, id))
    const [first, ...others] = machines
    first!.start()
    await world.finish(world.sleep(5_000), 10_000, 'a report')
    const warnings = first!.log.filter((line) => line.includes('waiting for a controller'))
    const places = others.map(({ id }) => `127.0.0.1:${PORT + id}`)
    expect(warnings).toHaveLength(places.length)
    for (const place of places) expect(warnings.join()).toContain(`"controller":"${place}"`)
    expect(warnings[0]).toContain('a new cluster begins once all its controllers have been reached')
    for (const machine of others) machine.start()
    const hasLeader = ({ node }: Machine) => (node?.metadataLog.leaderId ?? -1) !== -1
    await world.runUntil(() => machines.every(hasLeader), 10_000, 'a leader')
    await world.finish(world.sleep(60_000), 70_000, 'no more reports')
    expect(first!.log.filter((line) => line.includes('waiting'))).toEqual(warnings)
  })

  it.each([
    ['nobody', PORT + 9, 'refused'],
    ['another node', PORT + 1, 'node 1 answers there, not node 3'],
  ])(
    'all nodes of a new cluster say which configured address is wrong, if %s answers there',
    async (_, port, reason) => {
      const world = new World(1)
      const internet = new SimInternet(world)
      const voters = new Map([...ports, [3, port]])
      const machines = IDS.map((id) => new Machine(world, internet, id, voters))
      for (const machine of machines) machine.start()
      await world.finish(world.sleep(5_000), 10_000, 'a report')
      for (const { log } of machines) {
        const warnings = log.filter((line) => line.includes('waiting for a controller'))
        expect(warnings).toEqual([expect.stringContaining(`"controller":"127.0.0.1:${port}"`)])
        expect(warnings[0]).toContain(reason)
      }
    },
  )

  it('a node that has lost its majority reports once that there is no leader', async () => {
    const world = new World(1)
    const internet = new SimInternet(world)
    const machines = IDS.map((id) => new Machine(world, internet, id))
    for (const machine of machines) machine.start()
    const hasLeader = ({ node }: Machine) => (node?.metadataLog.leaderId ?? -1) !== -1
    await world.runUntil(() => machines.every(hasLeader), 10_000, 'a leader')
    const last = machines.find(({ node }) => !node?.leads)!
    for (const machine of machines) if (machine !== last) machine.cutPower()
    const before = last.log.length
    await world.finish(world.sleep(20_000), 30_000, 'many elections')
    const news = last.log.slice(before).filter((line) => line.includes('quorum leader'))
    expect(news).toEqual([expect.stringContaining('"leaderId":-1')])
  })

  it('a leader that loses power before its disk has caught up with its followers recovers', async () => {
    const world = new World(1)
    const internet = new SimInternet(world)
    const machines = IDS.map((id) => new Machine(world, internet, id))
    const leader = () => machines.find(({ node }) => node?.leads && node.metadataLog.isCaughtUp)
    let written = 0
    const write = () => {
      leader()
        ?.node?.metadataLog.append(feature(`f${++written}`))
        .committed.catch(() => world.note('not acknowledged'))
      world.schedule(20, 'write', write)
    }
    for (const machine of machines) machine.start()
    write()
    for (let round = 0; round < 10; round++) {
      await world.runUntil(() => leader() !== undefined, 10_000, 'a leader')
      const slow = leader()!
      slow.longestSyncMs = 400
      await world.finish(world.sleep(1_000 + world.random.below(1_000)), 5_000, 'a while')
      slow.cutPower()
      slow.longestSyncMs = 4
      slow.start()
      const writtenBefore = written
      const hasAll = () => slow.node?.store.current.features.has(`f${writtenBefore + 1}`) ?? false
      await world.runUntil(hasAll, 30_000, 'the slow one is back')
    }
  })
})
