import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type {
  JoinResponse,
  SyncResponse,
} from '../../../../src/broker/group/classic/classic-responses.ts'
import { groupRecordCodec } from '../../../../src/broker/group/group-records.ts'
import type { Outcome } from '../../watch.ts'
import { GROUP, type GroupWorld, groupWorld, protocols } from './group-world.ts'

/** Partitions that the simulated leader assigns. */
const PARTITIONS = ['t-0', 't-1', 't-2', 't-3', 't-4', 't-5', 't-6']

type Step =
  | { do: 'join'; who: number; twist: number }
  | { do: 'sync' | 'heartbeat' | 'leave' | 'commit' | 'crash'; who: number }
  | { do: 'pass'; ms: number }
  | { do: 'behave' }
  | { do: 'hold' | 'release' | 'lose' | 'failOver' | 'restart' }

const who = fc.nat({ max: 4 })
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({ do: fc.constant('join' as const), who, twist: fc.nat({ max: 19 }) }),
  },
  { weight: 8, arbitrary: fc.record({ do: fc.constant('sync' as const), who }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('heartbeat' as const), who }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('commit' as const), who }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('leave' as const), who }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('crash' as const), who }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('behave' as const) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant('pass' as const),
      ms: fc.constantFrom(1, 500, 3_000, 6_000, 9_999, 30_000, 61_000),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constantFrom(
        'hold' as const,
        'release' as const,
        'release' as const,
        'lose' as const,
        'failOver' as const,
        'restart' as const,
      ),
    }),
  },
)

/** A consumer as its client library would behave. Two of the five are static members. */
interface Client {
  readonly groupInstanceId: string | null
  memberId: string
  joined: JoinResponse | undefined
  /** Number of coordinator changes when the response arrived. */
  joinedIn: number
  joining: Outcome<JoinResponse> | undefined
  syncing: { outcome: Outcome<SyncResponse>; joined: JoinResponse } | undefined
}

const GONE = { joined: undefined, joining: undefined, syncing: undefined }

/** Drives random clients, and records violations. */
class Run {
  readonly world: GroupWorld
  readonly clients: Client[]
  readonly outcomes: Outcome<unknown>[] = []
  readonly violations: string[] = []
  /** The owner by 'generation partition'. */
  readonly owners = new Map<string, string>()
  /** Highest generation for which a request was accepted since the last coordinator change. */
  acceptedGeneration = 0

  constructor(world: GroupWorld) {
    this.world = world
    this.clients = [null, null, null, 'static-1', 'static-2'].map((groupInstanceId) => ({
      groupInstanceId,
      memberId: '',
      joined: undefined,
      joinedIn: 0,
      joining: undefined,
      syncing: undefined,
    }))
  }

  async take(step: Step): Promise<void> {
    if ('who' in step) this.#act(step, this.clients[step.who]!)
    else await this.#shake(step)
    await this.world.clock.settle()
    for (const client of this.clients) this.#listen(client)
    if (this.violations.length > 0) throw new Error(this.violations.join('\n'))
  }

  #act(step: Extract<Step, { who: number }>, client: Client): void {
    if (step.do === 'join') this.#join(client, step.twist)
    else if (step.do === 'sync') this.#sync(client)
    else if (step.do === 'heartbeat') this.#heartbeat(client)
    else if (step.do === 'commit') this.#commit(client)
    else if (step.do === 'leave') this.#watch(this.world.leave(client.memberId))
    else Object.assign(client, { ...GONE, memberId: '' })
  }

  #watch<T>(promise: Promise<T>): Outcome<T> {
    return this.#keep(this.world.watch(promise))
  }

  #keep<T>(outcome: Outcome<T>): Outcome<T> {
    this.outcomes.push(outcome)
    return outcome
  }

  #join(client: Client, twist: number): void {
    client.joined = undefined
    client.syncing = undefined
    client.joining = this.#keep(
      this.world.join({
        memberId: client.memberId,
        groupInstanceId: client.groupInstanceId,
        requireKnownMemberId: twist % 2 === 0,
        canSkipAssignment: twist % 3 === 0,
        protocols: twist === 7 ? protocols('sticky', 'range') : protocols('range', 'sticky'),
        sessionTimeoutMs: twist === 8 ? 6_000 : 10_000,
        rebalanceTimeoutMs: twist === 9 ? 7_000 : 30_000,
      }),
    )
  }

  #sync(client: Client): void {
    const { joined, groupInstanceId } = client
    if (joined === undefined) return
    const assignments: Record<string, string> = {}
    PARTITIONS.forEach((partition, index) => {
      const member = joined.members[index % joined.members.length]
      if (member === undefined || joined.skipAssignment) return
      assignments[member.memberId] = `${assignments[member.memberId] ?? ''}${partition} `
    })
    const outcome = this.#keep(this.world.sync(joined, assignments, { groupInstanceId }))
    client.syncing = { outcome, joined }
  }

  #heartbeat(client: Client): void {
    const { joined } = client
    if (joined === undefined) return
    const since = this.#epoch
    const { memberId, generation } = joined
    const stale = { memberId, generation: generation - 1 }
    this.#watch(
      this.world.heartbeat(stale, client.groupInstanceId).then((code) => {
        const isReissued = since !== this.#epoch || since !== client.joinedIn
        if (code === ErrorCode.NONE && !isReissued) this.violations.push('stale heartbeat accepted')
        return code
      }),
    )
    this.#watch(
      this.world.heartbeat(joined, client.groupInstanceId).then((code) => {
        if (code === ErrorCode.NONE) this.#accepted(generation, since)
        return code
      }),
    )
  }

  #commit(client: Client): void {
    const { joined, memberId, groupInstanceId } = client
    if (joined === undefined) return
    const since = this.#epoch
    const { generation } = joined
    this.#watch(
      this.world
        .commit({ 't-0': this.outcomes.length }, { memberId, groupInstanceId, generation })
        .then((codes) => {
          this.#accepted(generation, since)
          return codes
        }),
    )
  }

  /**
   * Number of times that the coordinator has reverted to its stored state, after which generations
   * may be repeated.
   */
  #epoch = 0

  #accepted(generation: number, since: number): void {
    if (since !== this.#epoch) return
    // Fencing: once a newer generation is active, no request of an older one may be accepted.
    if (generation < this.acceptedGeneration) this.violations.push('older generation accepted')
    this.acceptedGeneration = generation
  }

  async #shake(step: Exclude<Step, { who: number }>): Promise<void> {
    const { world } = this
    switch (step.do) {
      case 'pass':
        return world.clock.advance(step.ms)
      case 'behave':
        return this.#behave()
      case 'hold':
        world.store.holding = true
        return
      case 'release':
        world.store.holding = false
        return world.store.commit()
      case 'lose':
        this.#fellBack()
        return world.store.fail(ErrorCode.KAFKA_STORAGE_ERROR)
      case 'failOver':
      case 'restart':
        this.#fellBack()
        return world[step.do]()
    }
  }

  /** All clients behave correctly, until most likely all partitions are read. */
  async #behave(): Promise<void> {
    for (let round = 0; round < 6; round++) {
      for (const client of this.clients) {
        if (client.joined === undefined && client.joining === undefined) this.#join(client, round)
        else if (client.joined !== undefined && client.syncing === undefined) this.#sync(client)
      }
      await this.world.clock.settle()
      for (const client of this.clients) this.#listen(client)
    }
  }

  #fellBack(): void {
    this.#epoch++
    this.acceptedGeneration = 0
  }

  #listen(client: Client): void {
    if (client.joining?.settled) {
      const response = client.joining.value
      client.joining = undefined
      if (response !== undefined) this.#heardJoin(client, response)
    }
    if (client.syncing?.outcome.settled) {
      const { outcome, joined } = client.syncing
      client.syncing = undefined
      if (outcome.value?.errorCode === ErrorCode.NONE) {
        this.#owns(client, joined.generation, outcome.value.assignment.toString())
      } else if (outcome.value !== undefined) client.joined = undefined
    }
  }

  #heardJoin(client: Client, response: JoinResponse): void {
    const { errorCode } = response
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      client.memberId = response.memberId
    } else if (errorCode !== ErrorCode.REBALANCE_IN_PROGRESS) client.memberId = ''
    if (errorCode === ErrorCode.NONE)
      Object.assign(client, { joined: response, joinedIn: this.#epoch })
  }

  #owns(client: Client, generation: number, assignment: string): void {
    const owner = client.groupInstanceId ?? client.memberId
    for (const partition of assignment.split(' ').filter((each) => each !== '')) {
      const place = `${generation} ${partition}`
      if ((this.owners.get(place) ?? owner) !== owner) this.violations.push(`two own ${place}`)
      this.owners.set(place, owner)
    }
  }
}

/** Returns the state that should be stored, as the coordinator reports it. */
async function stored(world: GroupWorld) {
  const group = await world.groups.describe(GROUP)
  const isSettled = group?.state === 'Stable' || group?.state === 'Empty'
  return { offsets: await world.offsets(), group: isSettled ? group : undefined }
}

const runs = { numRuns: 300 }
const steps = fc.array(step, { minLength: 5, maxLength: 60, size: 'max' })

describe('for any sequence of events', () => {
  it('a partition has one owner per generation, and older generations are fenced', async () => {
    let stableGenerations = 0
    await fc.assert(
      fc.property(steps, async (each) => {
        const run = new Run(await groupWorld())
        for (const one of each) await run.take(one)
        stableGenerations += new Set([...run.owners.keys()].map((place) => place.split(' ')[0]))
          .size
      }),
      runs,
    )
    // The property is only meaningful if groups became stable in between.
    expect(stableGenerations).toBeGreaterThan(runs.numRuns)
  })

  it('all requests are answered, and no sessions or timers remain', async () => {
    await fc.assert(
      fc.property(steps, async (each) => {
        const world = await groupWorld()
        const run = new Run(world)
        for (const one of each) await run.take(one)
        await run.take({ do: 'release' })
        await world.clock.advance(600_000)
        expect(run.outcomes.filter(({ settled }) => !settled)).toEqual([])
        expect(['Empty', 'Dead']).toContain(await world.state())
        expect((await world.groups.describe(GROUP))?.members ?? []).toEqual([])
        // Only the offset expiry continues.
        expect(world.clock.timerCount).toBe(1)
      }),
      runs,
    )
  })

  it('generations never decrease in the log', async () => {
    await fc.assert(
      fc.property(steps, async (each) => {
        const world = await groupWorld()
        const run = new Run(world)
        for (const one of each) await run.take(one)
        let last = 0
        for (const each of world.store.records(0)) {
          const record = groupRecordCodec.decode(each)
          const generation = record?.type === 'group' ? record.group?.generation : undefined
          if (generation === undefined) continue
          expect(generation).toBeGreaterThanOrEqual(last)
          last = generation
        }
      }),
      runs,
    )
  })

  it('replay restores the same state, compacted or not', async () => {
    let compared = 0
    await fc.assert(
      fc.property(steps, fc.boolean(), async (each, compacted) => {
        const world = await groupWorld()
        const run = new Run(world)
        for (const one of each) {
          await run.take(one)
          if (one.do === 'hold') await run.take({ do: 'release' })
        }
        await run.take({ do: 'release' })
        const before = await stored(world)
        if (compacted) world.store.compact(0)
        await world.restart()
        const after = await stored(world)
        expect(after.offsets).toEqual(before.offsets)
        if (before.group === undefined) return
        compared++
        // A group without stored state has no members, only unused member ids.
        if (after.group === undefined) expect(before.group).toMatchObject({ members: [] })
        else expect(after.group).toEqual(before.group)
      }),
      runs,
    )
    expect(compared).toBeGreaterThan(runs.numRuns / 3)
  })
})
