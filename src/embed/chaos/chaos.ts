import type { ApiName } from '#protocol'
import { escapeControls } from '../../base/escape-controls.ts'
import { type ApiRow, type ApiTable, type Forwarding, withRows } from '../../broker/api/api-row.ts'
import type { Handler, RequestContext } from '../../broker/api/request-context.ts'
import { isOwnRequest } from '../../broker/api/services-of-nodes.ts'
import type { ChaosReport } from './chaos-report.ts'
import { Coordinators } from './coordinators.ts'
import { type Call, type ChaosOptions, Disturber, type Outcome } from './disturber.ts'
import { Fetches } from './fetches.ts'
import { Groups } from './groups.ts'
import { LateTopics } from './late-topics.ts'
import { Producers } from './producers.ts'

/** The most events of one kind that are printed. */
const PRINTED_OF_KIND = 3

type Disturbances = { readonly [Name in ApiName]?: (call: Call<Name>) => Outcome<Name> }

/** Returns new state for all kinds of events, and the function that disturbs each API. */
function newRound(options: ChaosOptions) {
  const disturber = new Disturber(options)
  const coordinators = new Coordinators(disturber)
  const groups = new Groups(disturber, coordinators)
  const fetches = new Fetches(disturber, groups)
  const producers = new Producers(disturber)
  const topics = new LateTopics(disturber)
  const apis: Disturbances = {
    Produce: (call) => producers.produce(call),
    Fetch: (call) => fetches.fetch(call),
    JoinGroup: (call) => groups.join(call),
    Heartbeat: (call) => groups.heartbeat(call),
    ConsumerGroupHeartbeat: (call) => groups.consumerHeartbeat(call),
    OffsetFetch: (call) => groups.offsetFetch(call),
    OffsetCommit: (call) => groups.commit(call),
    TxnOffsetCommit: (call) => groups.commit(call),
    ShareFetch: (call) => groups.acknowledge(call),
    ShareAcknowledge: (call) => groups.acknowledge(call),
    EndTxn: (call) => coordinators.endTransaction(call),
    Metadata: (call) => topics.metadata(call),
    DescribeTopicPartitions: (call) => topics.describe(call),
    CreateTopics: ({ context, request, handle }) =>
      topics.createTopics(context, request, () => handle(context, request)),
  }
  return { disturber, topics, apis }
}

/** Does to the clients of all nodes in this process what a healthy cluster does now and then. */
export class Chaos {
  readonly #options: ChaosOptions
  #round: ReturnType<typeof newRound>
  #isActive = false

  constructor(options: ChaosOptions) {
    this.#options = options
    this.#round = newRound(options)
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
      return disturb({ api, context, request, handle: row.handle })
    }
    return { ...row, handle }
  }

  #isSpared(context: RequestContext): boolean {
    return !this.#isActive || isOwnRequest(context) || context.isForwarded === true
  }

  /** Must be called when the nodes are in service. Until then nothing is disturbed. */
  begin(): void {
    this.#isActive = true
    this.reset()
  }

  report(): ChaosReport {
    return this.#round.disturber.report()
  }

  /** Forgets all events, so that the next test meets what the first one did. */
  reset(): void {
    this.#round = newRound(this.#options)
  }

  close(): void {
    this.#isActive = false
  }
}

/** Returns the lines that tell the developer of a failed program what chaos has done to it. */
export function chaosLines({ seed, counts, events, notes }: ChaosReport): string[] {
  const kinds = Object.entries(counts)
  if (kinds.length === 0) return [`chaos with --seed ${seed} has disturbed nothing`]
  const distinct = [...new Map(events.map((event) => [event.text, event])).values()]
  const latest = new Set(
    kinds.flatMap(([kind]) =>
      distinct.filter((each) => each.kind === kind).slice(-PRINTED_OF_KIND),
    ),
  )
  const lines = [
    `chaos with --seed ${seed}: ${kinds.map(([kind, count]) => `${count} ${kind}`).join(', ')}`,
    ...events
      .filter((event) => latest.has(event))
      .map(({ atMs, kind, clientId, text }) => {
        const time = `${(atMs / 1000).toFixed(2)} s`.padStart(9)
        return `${time}  ${kind}: ${text} (client ${JSON.stringify(clientId)})`
      }),
    ...notes.map((note) => `  note: ${note}`),
  ]
  return lines.map(escapeControls)
}
