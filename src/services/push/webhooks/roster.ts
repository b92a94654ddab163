import { ErrorCode } from '#protocol'
import { accepted } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { murmur2 } from '../../../client/partitioner.ts'
import { pause, within } from '../../../env/pause.ts'
import { hasCode } from './cluster-answers.ts'
import { LastingFailure } from './lasting-failure.ts'
import type { Surroundings } from './surroundings.ts'

/** How long a node may finish its requests when another takes over. That one waits as long. */
export const HANDOVER_MS = 1_000

const GROUP = 'ottla-webhooks'
const HEARTBEAT_MS = 500
const LEAST_SESSION_MS = 3_000
const REBALANCE_TIMEOUT_MS = 10_000
const REQUEST_TIMEOUT_MS = 3_000
/** Longer than a new coordinator takes, so that its election interrupts nobody. */
const MAX_SILENCE_MS = 30_000
const NOTHING = Buffer.alloc(0)

/** Returns the one of these nodes that delivers for a share group (rendezvous hashing). */
export function ownerOf(nodes: readonly string[], groupId: string): string | undefined {
  const scores = nodes.map((node) => murmur2(Buffer.from(`${node} ${groupId}`)))
  return nodes[scores.indexOf(Math.max(...scores))]
}

/**
 * The nodes that deliver webhooks, which are the members of a group. Each works out for itself
 * which subscriptions are its own, so that a new one needs no rebalance.
 */
export class Roster {
  readonly #surroundings: Surroundings
  readonly #client: KafkaClient
  readonly #nodeId: string
  #memberId = ''
  /** Undefined while it has to join. */
  #generationId: number | undefined
  #members: readonly string[] = []
  /** The members whose brokers are alive, and those before the last change. */
  #current: readonly string[] = []
  #previous: readonly string[] = []
  #changedMs = 0
  #heardMs = 0
  #isClosed = false

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings
    this.#client = surroundings.client.fork()
    this.#nodeId = String(surroundings.config.get('node.id'))
    void this.#stay()
  }

  owns(groupId: string): boolean {
    const nowMs = this.#client.world.clock.monotonicMs()
    if (nowMs - this.#heardMs > MAX_SILENCE_MS || !this.#wins(this.#current, groupId)) return false
    return nowMs - this.#changedMs > HANDOVER_MS || this.#wins(this.#previous, groupId)
  }

  /** The cluster may know of a dead node before the group does, whose coordinator that was. */
  async refresh(): Promise<void> {
    const alive = (await this.#surroundings.client.nodes()).map(({ id }) => String(id))
    const current = this.#members.filter((member) => alive.includes(member))
    if (current.join() === this.#current.join()) return
    this.#previous = this.#current
    this.#current = current
    this.#changedMs = this.#client.world.clock.monotonicMs()
  }

  /** Leaves, so that others need not wait for the end of the session. */
  async close(): Promise<void> {
    const { client, env } = this.#surroundings
    this.#isClosed = true
    this.#client.close()
    const members = [{ memberId: this.#memberId, groupInstanceId: this.#nodeId }]
    const leaving = client
      .sendToCoordinator(GROUP, 'LeaveGroup', { groupId: GROUP, members })
      .catch((err: unknown) => env.logger.debug({ err }, 'cannot leave the group of webhooks'))
    await within(client.world.clock, HANDOVER_MS, leaving, () => undefined)
  }

  #wins(nodes: readonly string[], groupId: string): boolean {
    return ownerOf(nodes, groupId) === this.#nodeId
  }

  async #stay(): Promise<void> {
    const { clock } = this.#client.world
    const failure = new LastingFailure(this.#surroundings, `join the group ${GROUP}`)
    while (!this.#isClosed) {
      try {
        await (this.#generationId === undefined ? this.#join() : this.#beat(this.#generationId))
        this.#heardMs = clock.monotonicMs()
        failure.succeeded()
      } catch (error) {
        failure.failed(error)
        if (hasCode(error, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID)) {
          this.#memberId = ''
        }
        this.#generationId = undefined
        if (hasCode(error, ErrorCode.REBALANCE_IN_PROGRESS)) continue
      }
      await pause(clock, HEARTBEAT_MS)
    }
  }

  get #identity() {
    // A static member (KIP-345), so that a node that restarts takes its own place.
    return { groupId: GROUP, memberId: this.#memberId, groupInstanceId: this.#nodeId }
  }

  async #join(): Promise<void> {
    const leastMs = this.#surroundings.config.get('group.min.session.timeout.ms')
    const coordinator = await this.#client.coordinator(GROUP)
    const waitMs = REBALANCE_TIMEOUT_MS + REQUEST_TIMEOUT_MS
    const join = {
      sessionTimeoutMs: Math.max(LEAST_SESSION_MS, leastMs),
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: GROUP,
      protocols: [{ name: GROUP, metadata: NOTHING }],
      ...this.#identity,
    }
    const joined = await coordinator.request('JoinGroup', join, waitMs)
    accepted(joined)
    const { memberId, generationId } = joined
    this.#memberId = memberId
    const protocol = { protocolType: GROUP, protocolName: GROUP }
    const sync = { generationId, assignments: [], ...protocol, ...this.#identity }
    accepted(await coordinator.request('SyncGroup', sync, waitMs))
    const { groups } = await coordinator.request('DescribeGroups', { groups: [GROUP] })
    for (const group of groups) {
      accepted(group)
      this.#members = group.members.flatMap(({ groupInstanceId }) => groupInstanceId ?? []).sort()
    }
    this.#generationId = generationId
  }

  async #beat(generationId: number): Promise<void> {
    const request = { generationId, ...this.#identity }
    accepted(await this.#client.sendToCoordinator(GROUP, 'Heartbeat', request, REQUEST_TIMEOUT_MS))
  }
}
