import type { ApiName } from '#protocol'
import { type ApiRow, type ApiTable, type Forwarding, withRows } from '../../broker/api/api-row.ts'
import type { Handler, RequestContext } from '../../broker/api/request-context.ts'
import { isOwnRequest } from '../../broker/api/services-of-nodes.ts'
import type { ChaosFacts } from './chaos-facts.ts'
import { noteVersion } from './clients.ts'
import { Coordinators } from './coordinators.ts'
import { type Call, type ChaosOptions, Disturber, type Outcome, run } from './disturber.ts'
import { FeignedRebalances } from './feigned-rebalances.ts'
import { Fetches } from './fetches.ts'
import { Groups } from './groups.ts'
import { LateTopics } from './late-topics.ts'
import { Members } from './members.ts'
import { SPARED } from './notes.ts'
import { Offsets } from './offsets.ts'
import { Producers } from './producers.ts'
import { Redelivery } from './redelivery.ts'
import { Rejoins } from './rejoins.ts'

type Disturbances = { readonly [Name in ApiName]?: (call: Call<Name>) => Outcome<Name> }

/** Returns new state for all kinds of events, and the function that disturbs each API. */
function newRound(options: ChaosOptions, hasAllNodes: boolean) {
  const disturber = new Disturber(options, hasAllNodes)
  const coordinators = new Coordinators(disturber)
  const members = new Members(disturber)
  const redelivery = new Redelivery(disturber)
  const rebalances = new FeignedRebalances(disturber, members)
  const rejoins = new Rejoins(disturber, members, rebalances, redelivery)
  const offsets = new Offsets(disturber, members, redelivery)
  const groups = new Groups(disturber, coordinators, members, redelivery)
  const fetches = new Fetches(disturber, { members, groups, rebalances, rejoins, redelivery })
  const producers = new Producers(disturber)
  const topics = new LateTopics(disturber)
  const apis: Disturbances = {
    Produce: (call) => producers.produce(call),
    Fetch: (call) => fetches.fetch(call),
    JoinGroup: (call) => {
      rejoins.noteJoin(call)
      return groups.join({ ...call, handle: () => rebalances.join(call) })
    },
    SyncGroup: (call) => rebalances.sync(call),
    LeaveGroup: (call) => {
      const { groupId, memberId, members } = call.request
      groups.leave(groupId, [memberId, ...members.map((each) => each.memberId)])
      return run(call)
    },
    Heartbeat: async (call) => {
      await groups.beforeHeartbeat(call.context, call.request)
      return rejoins.heartbeat(call)
    },
    ConsumerGroupHeartbeat: async (call) => {
      const { groupId, memberId, memberEpoch, instanceId: groupInstanceId } = call.request
      if (memberEpoch < 0) groups.leave(groupId, [memberId])
      if (memberEpoch > 0)
        await groups.beforeHeartbeat(call.context, { groupId, memberId, groupInstanceId })
      return rejoins.consumerHeartbeat(call)
    },
    StreamsGroupHeartbeat: (call) => {
      rejoins.spare(call.context, call.request.groupId, SPARED.ownProtocol)
      return run(call)
    },
    InitProducerId: (call) => {
      redelivery.hasTransactionalProducer ||= call.request.transactionalId !== null
      return run(call)
    },
    OffsetFetch: (call) => offsets.offsetFetch(call),
    OffsetCommit: (call) => groups.commit(call),
    TxnOffsetCommit: (call) => {
      rejoins.spare(call.context, call.request.groupId, SPARED.transactions)
      return groups.commit(call)
    },
    ShareFetch: (call) => groups.acknowledge(call),
    ShareAcknowledge: (call) => groups.acknowledge(call),
    EndTxn: (call) => coordinators.endTransaction(call),
    Metadata: (call) => topics.metadata(call),
    DescribeTopicPartitions: (call) => topics.describe(call),
    CreateTopics: ({ context, request, handle }) =>
      topics.createTopics(context, request, () => handle(context, request)),
  }
  return { disturber, topics, offsets, apis }
}

/** Does to the clients of all nodes in this process what a healthy cluster does now and then. */
export class Chaos {
  readonly #options: ChaosOptions
  #round: ReturnType<typeof newRound>
  #isActive = false
  #hasAllNodes = false
  #hasRepeatedBeforeReset = false

  constructor(options: ChaosOptions) {
    this.#options = options
    this.#round = newRound(options, false)
  }

  /** Returns the same APIs with chaos around their handlers. */
  around(table: ApiTable): ApiTable {
    const disturbed = withRows(table, (name, row) => this.#disturbed(name, row))
    const { CreateTopics: row } = disturbed
    if (row === undefined) return disturbed
    // A node that forwards CreateTopics does not run its handler.
    const around: Forwarding<'CreateTopics'>['around'] = (context, request, forward) => {
      const create = () => row.forwarding?.around?.(context, request, forward) ?? forward()
      if (this.#isSpared(context)) return create()
      return this.#round.topics.createTopics(context, request, create)
    }
    return { ...disturbed, CreateTopics: { ...row, forwarding: { ...row.forwarding, around } } }
  }

  #disturbed<Name extends ApiName>(api: Name, row: ApiRow<Name>): ApiRow<Name> {
    if (this.#round.apis[api] === undefined) return row
    const handle: Handler<Name> = (context, request) => {
      const disturb: Disturbances[Name] = this.#round.apis[api]
      if (disturb === undefined || this.#isSpared(context)) return row.handle(context, request)
      noteVersion(api, context)
      return disturb({ api, context, request, handle: row.handle })
    }
    return { ...row, handle }
  }

  #isSpared(context: RequestContext): boolean {
    return !this.#isActive || isOwnRequest(context) || context.isForwarded === true
  }

  /** Must be called when the nodes are in service. Until then nothing is disturbed. */
  begin(hasAllNodes: boolean): void {
    this.#hasAllNodes = hasAllNodes
    this.#isActive = true
    this.reset()
  }

  facts(): ChaosFacts {
    const { seed, kinds } = this.#options
    const { aim, log } = this.#round.disturber
    const facts = log.facts()
    const hasRepeated =
      this.#hasRepeatedBeforeReset ||
      (kinds.includes('redelivery') && facts.deliveries.some(({ repeated }) => repeated > 0))
    return { ...facts, seed, kinds, unusedPatterns: aim.unused, hasRepeated }
  }

  get seed(): number {
    return this.#options.seed
  }

  /** Reports whether a group has committed records that have yet to come again. */
  awaitsRedelivery(groupId: string, topic: string | undefined): boolean {
    return this.#round.offsets.awaitsRedelivery(groupId, topic)
  }

  /** Forgets all events, so that the next test meets what the first one did. */
  reset(): void {
    this.#hasRepeatedBeforeReset = this.facts().hasRepeated
    this.#round = newRound(this.#options, this.#hasAllNodes)
  }

  close(): void {
    this.#isActive = false
  }
}
