import type { MirrorStatus, SyncStatus } from '#protocol'
import type { MirrorImage } from '../broker/metadata/image.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import type { Cluster } from './cluster.ts'
import { Confirmations } from './confirmations.ts'
import { Coordinator, NEVER_SYNCED } from './coordinator.ts'
import { decryptProperties } from './credentials.ts'
import { type AllFetchers, Fetchers, type LedPartition } from './fetchers.ts'
import { problemOf, someOf } from './problems.ts'
import { sourceClient } from './source.ts'

/** Runs one mirror on this broker. It is replaced when the mirror's definition changes. */
export class RunningMirror {
  /** Undefined unless this broker coordinates the mirror, and the mirror is not stopped. */
  coordinator: Coordinator | undefined
  readonly definition: string
  readonly #cluster: Cluster
  readonly #name: string
  readonly #confirmations: Confirmations
  #source: KafkaClient | undefined
  #fetchers: Fetchers | undefined
  #loggedProblems: ReadonlySet<string> = new Set()
  /** Says why the properties cannot be used on this broker. */
  #unusable: SyncStatus | undefined
  #isStopped = false
  #isFinishing = false

  constructor(cluster: Cluster, mirror: MirrorImage, allFetchers: AllFetchers) {
    this.#cluster = cluster
    this.#name = mirror.name
    this.definition = definitionOf(mirror)
    this.#confirmations = new Confirmations(cluster, mirror.name)
    if (!mirror.isStopped) void this.#open(mirror, allFetchers)
  }

  async #open(mirror: MirrorImage, allFetchers: AllFetchers): Promise<void> {
    try {
      const properties = new Map(decryptProperties(this.#cluster, mirror))
      const source = await sourceClient(this.#cluster.host, { ...mirror, properties })
      if (this.#isStopped) return
      this.#source = source
      this.#fetchers = new Fetchers(this.#cluster, mirror, source, allFetchers)
      this.update()
    } catch (error) {
      const fields = { mirror: mirror.name, reason: problemOf(error) }
      this.#cluster.logger.error(fields, 'the properties of a mirror cannot be used')
      const message = `broker ${this.#cluster.host.brokerId} cannot run the mirror: ${fields.reason}`
      this.#unusable = { ...NEVER_SYNCED, problems: [{ topic: null, message }] }
    }
  }

  get status(): MirrorStatus {
    const sync = this.coordinator?.status ?? this.#unusable ?? null
    return { copies: this.#fetchers?.statuses ?? [], sync }
  }

  stop(): void {
    this.#isStopped = true
    this.#fetchers?.assign([])
    this.coordinator?.stop()
    this.#source?.close()
  }

  /** Follows the metadata. Also call it periodically, since logs open in the background. */
  update(): void {
    const { host, coordinatorId, image } = this.#cluster
    const byState = Map.groupBy(this.#led(), ({ topic }) => topic.mirrored.state)
    const unconfirmed = (state: 'checking' | 'stopping') =>
      (byState.get(state) ?? []).filter(
        ({ topic, partition }) => !topic.mirrored.confirmedPartitions.includes(partition),
      )
    this.#fetchers?.assign(byState.get('copying') ?? [])
    this.#confirmations.check(unconfirmed('checking'))
    this.#confirmations.seal(unconfirmed('stopping'))
    if (coordinatorId !== host.brokerId) {
      this.coordinator?.stop()
      this.coordinator = undefined
    } else if (this.#source !== undefined) {
      this.coordinator ??= new Coordinator(this.#cluster, this.#name, this.#source)
    } else if (image.mirrors.get(this.#name)?.isStopped) void this.#finishStop()
  }

  #led(): LedPartition[] {
    const { host } = this.#cluster
    return this.#cluster.topicsOf(this.#name).flatMap((topic) =>
      topic.partitions.flatMap(({ leaderId }, partition) => {
        const copy = leaderId === host.brokerId ? host.copyOf(topic.topicId, partition) : undefined
        return copy === undefined ? [] : { topic, partition, copy }
      }),
    )
  }

  /** Stops the remaining topics of a stopped mirror: another broker may have died half way. */
  async #finishStop(): Promise<void> {
    if (this.#isFinishing) return
    this.#isFinishing = true
    const [cluster, name] = [this.#cluster, this.#name]
    const left = cluster.topicsOf(name).filter(({ mirrored }) => mirrored.state !== 'stopping')
    await cluster.stopTopics(name, left).catch((error: unknown) => {
      cluster.logger.debug({ mirror: name, reason: problemOf(error) }, 'topics were not stopped')
    })
    this.#isFinishing = false
  }

  /** Logs each problem when it begins, with one line for all its topics. */
  logProblems(): void {
    const { copies, sync } = this.status
    const problems = [
      ...(sync?.problems ?? []),
      ...copies.flatMap(({ topic, problem }) => (problem ? { topic, message: problem } : [])),
    ]
    const { logger } = this.#cluster
    const byReason = Map.groupBy(problems, ({ message }) => message)
    for (const [reason, own] of byReason) {
      if (this.#loggedProblems.has(reason)) continue
      const topics = someOf([...new Set(own.flatMap(({ topic }) => topic ?? []))]) || undefined
      logger.warn({ mirror: this.#name, topics, reason }, 'a mirror does not copy everything')
    }
    if (problems.length === 0 && this.#loggedProblems.size > 0) {
      logger.info({ mirror: this.#name }, 'a mirror works again')
    }
    this.#loggedProblems = new Set(byReason.keys())
  }
}

const definitions = new WeakMap<MirrorImage, string>()

/** Returns a text that changes with each field of the mirror except `stoppedTopics`. */
export function definitionOf(mirror: MirrorImage): string {
  const { properties, stoppedTopics: _, ...rest } = mirror
  return definitions.getOrInsertComputed(mirror, () => JSON.stringify([rest, [...properties]]))
}
