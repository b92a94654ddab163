import type { ApiName } from '#protocol'
import { errorText } from '../../base/error-text.ts'
import { escapeControls } from '../../base/escape-controls.ts'
import { loggable } from '../../base/loggable.ts'
import { pushAll } from '../../base/push-all.ts'
import { type ApiRow, type ApiTable, withRows } from '../../broker/api/api-row.ts'
import type { BrokerContext, Handler, RequestContext } from '../../broker/api/request-context.ts'
import { isOwnRequest } from '../../broker/api/services-of-nodes.ts'
import { isSentByNode } from '../../broker/replica/partition-leaders.ts'
import { factsOf } from '../../config/like/facts.ts'
import type { Clock } from '../../env/env.ts'
import type { CheckReport, NeededAcl } from '../contract/findings.ts'
import { BackwardCommitRule } from './backward-commits.ts'
import { CommitRule } from './commits.ts'
import { DuplicateRule } from './duplicates.ts'
import { type Choices, FindingList, MAX_FINDINGS } from './finding-list.ts'
import { KeyRule } from './keys.ts'
import { MemberRule } from './members.ts'
import { NeededAcls } from './needed-acls.ts'
import { ProducerRule } from './producers.ts'
import { explain, type Library, libraryOf } from './remedies.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  shown,
  type Watch,
  watching,
} from './rule.ts'
import { StoppedConsumerRule } from './stopped-consumers.ts'
import { TopicRule } from './topics.ts'
import { TransactionRule } from './transactions.ts'
import { Untested } from './untested.ts'

export { aclLines, checkLines } from './lines.ts'

export interface CheckOptions extends Choices {
  /** The machine's clock. */
  readonly clock: Clock
}

interface Nodes {
  /** True if this process has started the whole cluster. */
  readonly hasAllNodes: boolean
  /** True for a broker whose configuration names no other node. */
  readonly mayBeAlone: boolean
}

const PARTIAL_VIEW =
  'Some brokers run in other processes, so the check sees only a part of the requests. It leaves out commit-one-short, skipped-records, backward-commit, no-commits, stopped-consumer, unread-topic, unwritten-topic, open-transaction and no-client, and may miss other findings and ACLs.'

/** Watches the clients of the nodes in this process, and finds what would hurt in production. */
export class Check {
  readonly #choices: Choices
  readonly #found: FindingList
  readonly #notes = new Set<string>()
  readonly #background = new Set<Promise<unknown>>()
  /** The nodes that have got a request, by id. */
  readonly #brokers = new Map<number, BrokerContext>()
  readonly #host: RuleHost
  readonly #libraries: LimitedMap<Library>
  readonly #acls: NeededAcls
  readonly #topics: TopicRule
  readonly #untested: Untested
  /** The rules that remember data of the cluster, and are replaced with it. */
  #rules: readonly [ProducerRule & Rule, ...Rule[]]
  /** Undefined until the nodes are in service. */
  #nodes: Nodes | undefined
  #hasHadClient = false

  constructor({ clock, ...choices }: CheckOptions) {
    this.#choices = choices
    this.#found = new FindingList(choices)
    this.#host = {
      clock,
      found: (observation) => this.#add(observation),
      reachedLimit: (what, limit) => this.#notes.add(limitNote(what, limit)),
      inBackground: (work) => {
        const done = work.catch(this.#failed).finally(() => this.#background.delete(done))
        this.#background.add(done)
      },
      replicaOf: (topicId, index) => {
        const replicas = [...this.#brokers.values()]
          .flatMap(({ replicas }) => replicas.find(topicId, true, index) ?? [])
          .filter(({ closed }) => !closed)
        return replicas.find(({ isLeader }) => isLeader) ?? replicas[0]
      },
      guarded: (run) => this.#guarded(run),
      libraryOf: (clientId) => this.#libraries.get(clientId ?? ''),
      seesAll: () => this.#seesAll(),
    }
    this.#libraries = new LimitedMap(this.#host, 'client ids')
    this.#acls = new NeededAcls(this.#host)
    this.#topics = new TopicRule(this.#host)
    this.#untested = new Untested(this.#host)
    this.#rules = rulesOf(this.#host)
  }

  /** Wraps the handlers themselves. It sees what the broker did, also if the response is lost. */
  inside(table: ApiTable): ApiTable {
    return withRows(table, (name, row) => {
      const handler: typeof row.handle = NeededAcls.asksItself(name)
        ? (context, request) =>
            row.handle(this.#isClient(context) ? this.#acls.noting(context) : context, request)
        : row.handle
      const handle = this.#watching(handler, (context, request, on) => {
        if (isSentByNode(context.clientId)) return
        this.#topics.ofEverybody[name]?.(context, request, on)
        if (this.#isClient(context)) this.#show('inside', name, context, request, on)
      })
      return row.nodesOnly ? row : { ...row, handle }
    })
  }

  /** Wraps faults and chaos. It sees what the client sent and got. */
  outside(table: ApiTable): ApiTable {
    return withRows(table, (name, row) => this.#outside(name, row))
  }

  #outside<Name extends ApiName>(name: Name, row: ApiRow<Name>): ApiRow<Name> {
    const { forwarding, nodesOnly } = row
    /** A request for the controller is watched on the node that has the client's connection. */
    const watched = new WeakSet<RequestContext>()
    const meet = (context: RequestContext) =>
      this.#isClient(context) && this.#meet(name, row, context)
    const watch: Watch<Name> = (context, request, on) => {
      this.#brokers.set(context.broker.brokerId, context.broker)
      if (nodesOnly || context.isForwarded || watched.has(context)) return
      // A service says that it is one in this request.
      if (name === 'ApiVersions') on(() => meet(context))
      else if (this.#isClient(context)) {
        this.#meet(name, row, context)
        // Some libraries show themselves in this request, and send no other on its connection.
        if (name === 'Metadata') on(() => this.#noteLibrary(context))
        this.#show('outside', name, context, request, on)
        this.#acls.watch(name, context, request, on)
      }
    }
    const handle = this.#watching(row.handle, watch)
    const onUnserved = (context: RequestContext) => this.#guarded(() => meet(context))
    if (forwarding === undefined) return { ...row, handle, onUnserved }
    const around: NonNullable<typeof forwarding.around> = (context, request, forward) => {
      this.#guarded(() => watch(context, request, () => undefined))
      watched.add(context)
      return forwarding.around?.(context, request, forward) ?? forward()
    }
    return { ...row, handle, onUnserved, forwarding: { ...forwarding, around } }
  }

  #watching<Name extends ApiName>(handle: Handler<Name>, watch: Watch<Name>): Handler<Name> {
    return watching(handle, watch, (run) => this.#guarded(run))
  }

  #show<Name extends ApiName>(
    side: 'inside' | 'outside',
    name: Name,
    ...[context, request, on]: Parameters<Watch<Name>>
  ): void {
    this.#topics[side][name]?.(context, request, on)
    if (side === 'outside') this.#untested.outside[name]?.(context, request, on)
    for (const rule of this.#rules) rule[side]?.[name]?.(context, request, on)
  }

  #isClient(context: RequestContext): boolean {
    return this.#nodes !== undefined && !isOwnRequest(context)
  }

  /** Notes a client, its library, and whether Kafka 4 serves the version of its request. */
  #meet<Name extends ApiName>(api: Name, row: ApiRow<Name>, context: RequestContext): void {
    const { clientId, apiVersion } = context
    this.#hasHadClient = true
    this.#noteLibrary(context)
    // Kafka 4 advertises versions of Produce that it does not serve.
    const lowest = Math.max(row.modernFrom ?? 0, factsOf('kafka-4.4').api.get(api)?.[0] ?? 0)
    if (apiVersion >= lowest) return
    const what = `It sent ${api} in version ${apiVersion}, and Kafka 4 begins at version ${lowest}.`
    // Only `--like` says that production runs Kafka 4.
    const isAdvice = !context.broker.config.get('ottla.like')?.startsWith('kafka-4')
    this.#add({ kind: 'removed-version', clientId, what, isAdvice })
  }

  /** Several libraries may use one client id, above all the empty one. The latest counts. */
  #noteLibrary(context: RequestContext): void {
    const [library, key] = [libraryOf(context), context.clientId ?? '']
    if (library && this.#libraries.obtain(key, () => library)) this.#libraries.set(key, library)
  }

  /** Keeps an observation. A new fault is logged, since a broker that is killed prints no report. */
  #add(observation: Observation): void {
    const entry = this.#found.add(observation, this.#host.clock.now())
    if (entry?.severity !== 'fault' || entry.isAllowed) return
    const { kind, clientId, topic, group, what } = entry
    const fields = {
      kind,
      clientId: loggable(clientId),
      ...(topic !== undefined && { topic: loggable(topic) }),
      ...(group !== undefined && { group: loggable(group) }),
      what: escapeControls(what),
      remedy: explain(kind, this.#host.libraryOf(clientId)).remedy,
    }
    const [broker] = this.#brokers.values()
    broker?.logger.warn(fields, 'the check has found a fault, which its report will list')
  }

  #guarded(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.#failed(error)
    }
  }

  readonly #failed = (error: unknown): void => {
    const place = error instanceof Error ? error.stack?.split('\n')[1]?.trim() : undefined
    const what = `The check itself failed: ${errorText(error)}, ${place ?? 'at an unknown place'}.`
    this.#add({ kind: 'internal-error', clientId: null, what, isAdvice: true })
  }

  /** Must be called when the nodes are in service. Earlier requests are not those of a client. */
  begin(nodes: Nodes): void {
    this.#nodes = nodes
  }

  #seesAll(): boolean {
    const [broker] = this.#brokers.values()
    const isAlone = broker ? broker.metadata.current.brokers.size <= 1 : this.#nodes?.mayBeAlone
    return this.#nodes?.hasAllNodes === true || isAlone === true
  }

  /** Judges the clients as if the run ended now. */
  async report(
    { hasServiceHadClient }: { hasServiceHadClient: boolean },
    ofChaos: readonly Observation[] = [],
  ): Promise<CheckReport> {
    await Promise.all(this.#background)
    await Promise.all(this.#rules.map((rule) => rule.settle?.().catch(this.#failed)))
    const deferred = this.#judged([this.#topics, ...this.#rules])
    const list = new FindingList(this.#choices, this.#found)
    const nowMs = this.#host.clock.now()
    for (const observation of [...deferred, ...ofChaos]) list.add(observation, nowMs)
    const seesAll = this.#seesAll()
    if (seesAll && !this.#hasHadClient && !hasServiceHadClient) {
      list.add({ kind: 'no-client', clientId: null, what: 'No client sent a request.' }, nowMs)
    }
    const unused = [...new Set(this.#choices.allow)].filter((each) => !list.used.has(each))
    const notes = [
      ...this.#notes,
      ...(list.hasOverflowed ? [limitNote('findings of one kind', MAX_FINDINGS)] : []),
      ...(seesAll ? [] : [PARTIAL_VIEW]),
      ...unused.map((each) => `The allowance ${shown(each)} matched nothing.`),
    ]
    const findings = list.findings(this.#host.libraryOf)
    return { findings, notes, untested: this.#untested.sentences() }
  }

  #judged(rules: readonly Rule[]): Observation[] {
    const observations: Observation[] = []
    for (const rule of rules)
      this.#guarded(() => pushAll(observations, [...(rule.judge?.() ?? [])]))
    return observations
  }

  neededAcls(): NeededAcl[] {
    return this.#acls.least()
  }

  /** Notes that the test has used a topic through the library, which sends no request. */
  noteLibrary(topic: string, did: 'wrote' | 'read'): void {
    this.#topics.note(topic, did)
    this.#rules[0].noteNewTest()
  }

  /** Judges what has happened so far for good, since the data that it concerns is gone. */
  reset(ofChaos: readonly Observation[]): void {
    for (const observation of [...this.#judged(this.#rules), ...ofChaos]) this.#add(observation)
    this.#rules = rulesOf(this.#host)
  }
}

function rulesOf(host: RuleHost): [ProducerRule, ...Rule[]] {
  const producers = new ProducerRule(host)
  const keys = new KeyRule(host, () => producers.test)
  const ofGroups = [CommitRule, BackwardCommitRule, MemberRule, StoppedConsumerRule]
  const others = [DuplicateRule, ...ofGroups, TransactionRule]
  return [producers, keys, ...others.map((Kind) => new Kind(host))]
}

function limitNote(what: string, limit: number): string {
  return `The check has reached its limit of ${limit.toLocaleString('en-US')} ${what}, and may have missed something.`
}
