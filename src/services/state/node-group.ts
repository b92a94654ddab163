import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol'
import { isObject, parsedJson } from '../../base/json/json.ts'
import { BrokerError, throwIfError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { murmur2 } from '../../client/partitioner.ts'
import type { Logger } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import { LastingFailure } from './lasting-failure.ts'

export interface NodeGroupOptions {
  readonly client: KafkaClient
  readonly logger: Logger
  readonly group: string
  /** The id of this node, or any unique name for a process without a broker. */
  readonly member: string
  /** Whether all members are brokers of the cluster. */
  readonly areBrokers: boolean
  /** The shortest session that the cluster allows. */
  readonly minSessionMs: number
  /**
   * If set, a node that finds the group empty owns all work at once and calls this, instead of
   * waiting for `group.initial.rebalance.delay.ms`. Use it only for work that fences other nodes.
   */
  readonly beganAlone?: (() => void) | undefined
  /** Returns the ids of the work that this node cannot do, which then goes to a node that can. */
  readonly declined?: (() => readonly string[]) | undefined
}

interface Member {
  readonly name: string
  /** The ids of the work that the member cannot do. Undefined if its metadata has no such list. */
  readonly declined?: readonly string[] | undefined
}

/** How long a node may go on with work that has moved. The new owner waits this long to start. */
export const HANDOVER_MS = 1_000

const HEARTBEAT_MS = 500
const LOOK_MS = 25
const LEAST_SESSION_MS = 3_000
const REBALANCE_TIMEOUT_MS = 10_000
const REQUEST_TIMEOUT_MS = 3_000
/** A node drops its work after this long without a heartbeat. An election takes less time. */
const MAX_SILENCE_MS = 30_000
const NO_COORDINATOR =
  'the group has no coordinator; the cluster may have fewer brokers than offsets.topic.replication.factor'

/** Returns the one of these nodes that does the work with this id (rendezvous hashing). */
export function ownerOf(nodes: readonly string[], id: string): string | undefined {
  const scores = nodes.map((node) => murmur2(Buffer.from(`${node} ${id}`)))
  return nodes[scores.indexOf(Math.max(...scores))]
}

/**
 * The nodes that share some work, which are the members of a group. Each works out for itself
 * what is its own, so that new work needs no rebalance.
 */
export class NodeGroup {
  readonly #options: NodeGroupOptions
  readonly #client: KafkaClient
  #memberId = ''
  /** Undefined while this node has to join the group. */
  #generationId: number | undefined
  /** The metadata with which this node has last joined. */
  #metadata = ''
  #members: readonly Member[] = []
  /** The members whose brokers are alive. `#previous` is this list before its last change. */
  #current: readonly Member[] = []
  #previous: readonly Member[] = []
  #changedMs = 0
  #heardMs = 0
  #isClosed = false

  constructor(options: NodeGroupOptions) {
    this.#options = options
    this.#client = options.client.fork()
    void this.#stay()
  }

  owns(id: string): boolean {
    const nowMs = this.#client.world.clock.monotonicMs()
    if (nowMs - this.#heardMs > MAX_SILENCE_MS || !this.#wins(this.#current, id)) return false
    return nowMs - this.#changedMs > HANDOVER_MS || this.#wins(this.#previous, id)
  }

  /** False while this node does not know the members, so that work may be without an owner. */
  get isInTouch(): boolean {
    const silentMs = this.#client.world.clock.monotonicMs() - this.#heardMs
    return this.#current.length > 0 && silentMs <= MAX_SILENCE_MS
  }

  /** Updates the live members from metadata, which may show a dead node before the group does. */
  async refresh(): Promise<void> {
    const { client, areBrokers } = this.#options
    const alive = areBrokers ? (await client.nodes()).map(({ id }) => String(id)) : undefined
    const current = this.#members.filter(({ name }) => alive?.includes(name) ?? true)
    if (isDeepStrictEqual(current, this.#current)) return
    this.#previous = this.#current
    this.#current = current
    this.#changedMs = this.#client.world.clock.monotonicMs()
  }

  /** Leaves, so that others need not wait for the end of the session. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#client.close()
    const { client, logger, group, member } = this.#options
    const members = [{ memberId: this.#memberId, groupInstanceId: member }]
    const leaving = client
      .sendToCoordinator(group, 'LeaveGroup', { groupId: group, members })
      .catch((err: unknown) => logger.debug({ err, group }, 'cannot leave a group'))
    await within(client.world.clock, HANDOVER_MS, leaving, () => undefined)
  }

  /** Work that all members decline goes to one of them, which then reports why it cannot do it. */
  #wins(members: readonly Member[], id: string): boolean {
    const { member, declined } = this.#options
    const isAble = ({ name, declined: ids }: Member) =>
      !ids?.includes(id) && !(name === member && declined?.().includes(id))
    const able = members.filter(isAble)
    // A node that has begun alone has no list yet, and waits for the others before it takes work
    // that it declines.
    const isAgreed = members.every((each) => each.declined !== undefined)
    const names = (isAgreed && able.length > 0 ? able : members).map(({ name }) => name)
    const mustTry = isAgreed && able.length === 0
    return ownerOf(names, id) === member && (mustTry || isAble({ name: member }))
  }

  async #stay(): Promise<void> {
    const { clock } = this.#client.world
    const { logger, group } = this.#options
    const failure = new LastingFailure(clock, logger, `join the group ${group}`)
    let hasLooked = false
    for (let attempt = 1; !this.#isClosed; attempt++) {
      try {
        if (!hasLooked) await this.#beginAlone()
        hasLooked = true
        await this.#takePart()
        this.#heardMs = clock.monotonicMs()
        failure.succeeded()
      } catch (error) {
        const code = error instanceof BrokerError ? error.code : undefined
        const isAway = code === ErrorCode.COORDINATOR_NOT_AVAILABLE
        failure.failed(isAway ? new BrokerError(code, NO_COORDINATOR) : error)
        if (code === ErrorCode.UNKNOWN_MEMBER_ID || code === ErrorCode.FENCED_INSTANCE_ID) {
          this.#memberId = ''
        }
        this.#generationId = undefined
        if (code === ErrorCode.REBALANCE_IN_PROGRESS) continue
      }
      // Early retries are quick, since a cluster's first group waits for `__consumer_offsets`.
      await pause(clock, hasLooked ? HEARTBEAT_MS : Math.min(HEARTBEAT_MS, attempt * LOOK_MS))
    }
  }

  async #takePart(): Promise<void> {
    const { declined } = this.#options
    // A restart of a static member changes its list without a rebalance.
    if (declined !== undefined && this.#generationId !== undefined)
      this.#members = (await this.#describe()) ?? this.#members
    const metadata = declined === undefined ? '' : JSON.stringify({ declined: declined() })
    if (this.#generationId === undefined || metadata !== this.#metadata) await this.#join(metadata)
    else await this.#beat(this.#generationId)
  }

  /** Resolves to undefined if the members' lists are needed, and a rebalance hides them. */
  async #describe(): Promise<Member[] | undefined> {
    const { group, declined } = this.#options
    const request = { groups: [group] }
    const { groups } = await this.#client.sendToCoordinator(
      group,
      'DescribeGroups',
      request,
      REQUEST_TIMEOUT_MS,
    )
    const [{ errorCode = ErrorCode.NONE, groupState = '', members = [] } = {}] = groups
    if (errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) throwIfError({ errorCode })
    if (declined !== undefined && members.length > 0 && groupState !== 'Stable') return undefined
    return members
      .flatMap(({ groupInstanceId: name, memberMetadata }) =>
        name === null ? [] : { name, declined: declinedIn(memberMetadata) },
      )
      .sort((one, other) => (one.name < other.name ? -1 : 1))
  }

  async #beginAlone(): Promise<void> {
    const { member, beganAlone } = this.#options
    if (beganAlone === undefined || (await this.#describe())?.length !== 0) return
    this.#members = this.#current = this.#previous = [{ name: member }]
    this.#heardMs = this.#client.world.clock.monotonicMs()
    beganAlone()
  }

  get #identity() {
    // A static member (KIP-345), so that a node that restarts takes its own place.
    const { group, member } = this.#options
    return { groupId: group, memberId: this.#memberId, groupInstanceId: member }
  }

  async #join(metadata: string): Promise<void> {
    const { group, minSessionMs } = this.#options
    const coordinator = await this.#client.coordinator(group)
    const waitMs = REBALANCE_TIMEOUT_MS + REQUEST_TIMEOUT_MS
    const join = {
      sessionTimeoutMs: Math.max(LEAST_SESSION_MS, minSessionMs),
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: group,
      protocols: [{ name: group, metadata: Buffer.from(metadata) }],
      ...this.#identity,
    }
    const joined = await coordinator.request('JoinGroup', join, waitMs)
    throwIfError(joined)
    const { memberId, generationId } = joined
    this.#memberId = memberId
    const protocol = { protocolType: group, protocolName: group }
    const sync = { generationId, assignments: [], ...protocol, ...this.#identity }
    throwIfError(await coordinator.request('SyncGroup', sync, waitMs))
    this.#members = (await this.#describe()) ?? this.#members
    this.#metadata = metadata
    this.#generationId = generationId
  }

  async #beat(generationId: number): Promise<void> {
    const request = { generationId, ...this.#identity }
    const { group } = this.#options
    throwIfError(
      await this.#client.sendToCoordinator(group, 'Heartbeat', request, REQUEST_TIMEOUT_MS),
    )
  }
}

function declinedIn(metadata: Buffer): string[] | undefined {
  const json = parsedJson(metadata.toString())
  const declined = isObject(json) ? json['declined'] : undefined
  return Array.isArray(declined) ? declined.map(String) : undefined
}
