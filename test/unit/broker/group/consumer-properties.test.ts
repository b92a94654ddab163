import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { countOf } from '../../../../src/broker/group/assignment.ts'
import { ConsumerClient, settle } from './consumer-client.ts'
import { GROUP, type GroupWorld, groupWorld } from './group-world.ts'

/** Small and seeded: the same numbers in every run. */
function randomOf(seed: number): (limit: number) => number {
  let state = seed * 2_654_435_761
  return (limit) => {
    state = (Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) + 0x9e3779b9) | 0
    return ((state ^ (state >>> 13)) >>> 0) % limit
  }
}

const TOPICS = ['orders', 'bills', 'events']

class History {
  readonly world: GroupWorld
  readonly clients: ConsumerClient[] = []
  readonly #random: (limit: number) => number
  #joined = 0

  constructor(world: GroupWorld, random: (limit: number) => number) {
    this.world = world
    this.#random = random
  }

  #anyone(): ConsumerClient | undefined {
    return this.clients[this.#random(Math.max(1, this.clients.length))]
  }

  #topics(): string[] {
    return TOPICS.filter((_, index) => index === 0 || this.#random(3) > 0)
  }

  async step(): Promise<void> {
    const client = this.#anyone()
    switch (this.#random(14)) {
      case 0:
      case 1: {
        const instanceId = this.#random(3) === 0 ? `static-${this.#random(3)}` : null
        const newcomer = new ConsumerClient(this.world, `m${this.#joined++}`, this.#topics(), {
          instanceId,
        })
        if ((await newcomer.heartbeat()) === ErrorCode.NONE) this.clients.push(newcomer)
        return
      }
      case 2:
        if (client !== undefined) await this.#leave(client)
        return
      case 3:
        if (client !== undefined) client.topics = this.#topics()
        return
      case 4:
        // The response is lost: the client knows neither its new epoch nor its new partitions.
        if (client !== undefined && client.epoch > 0) await client.request().catch(() => undefined)
        return
      case 5:
        await this.world.failOver()
        return
      default:
        if (client !== undefined) await client.heartbeat()
    }
  }

  async #leave(client: ConsumerClient): Promise<void> {
    // A client that exceeds max.poll.interval.ms returns under its old id.
    if (this.#random(3) > 0) this.clients.splice(this.clients.indexOf(client), 1)
    const awhile = client.instanceId !== null && this.#random(2) === 0
    if (client.epoch > 0) await client.leave(awhile ? -2 : -1).catch(() => undefined)
  }

  /** Checks that no two members own the same partition. */
  expectOneOwner(): void {
    for (const [index, client] of this.clients.entries()) {
      const other = this.clients.slice(index + 1).find((later) => client.ownsWith(later))
      if (other === undefined) continue
      throw new Error(`${client.memberId} and ${other.memberId} own the same partition`)
    }
  }
}

describe('any history of a consumer group keeps one owner per partition', () => {
  it.each(Array.from({ length: 60 }, (_, seed) => seed))('SEED=%i', async (seed) => {
    const world = await groupWorld()
    for (const [index, topic] of TOPICS.entries()) world.createTopic(topic, 2 + index * 3)
    const history = new History(world, randomOf(seed + 1))
    for (let step = 0; step < 120; step++) {
      await history.step()
      history.expectOneOwner()
    }
    const before = await world.groups.describeConsumer(GROUP)
    await world.failOver()
    expect(await world.groups.describeConsumer(GROUP)).toEqual(before)
    const { clients } = history
    // The sessions of static members that left temporarily expire.
    await world.clock.advance(30_000)
    for (const client of clients) await client.heartbeat()
    await world.clock.advance(30_000)
    await settle(...clients)
    history.expectOneOwner()
    const members = clients.filter(({ epoch }) => epoch > 0)
    const read = new Set(members.flatMap(({ topics }) => topics ?? []))
    const expected = TOPICS.reduce(
      (sum, topic, index) => sum + (read.has(topic) ? 2 + index * 3 : 0),
      0,
    )
    expect(members.reduce((sum, { owned }) => sum + countOf(owned), 0)).toBe(expected)
    const state = (await world.groups.describeConsumer(GROUP))?.state
    if (members.length > 0) expect(state).toBe('Stable')
  })
})
