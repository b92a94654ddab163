import {
  ErrorCode,
  type MirrorDescription,
  type MirrorProblem,
  type MirrorStatus,
  type MirrorStop,
  type OttlaMirrorRequest,
  type OttlaMirrorResponse,
  type StopProgress,
} from '#protocol'
import type { MirrorHost, Mirroring } from '../broker/mirror/mirrors.ts'
import { BrokerError } from '../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../client/kafka-client.ts'
import { LONG_ACTION_MS, mirrorAction } from '../client/mirrors.ts'
import { NetworkError, type Timer } from '../env/env.ts'
import { pause } from '../env/pause.ts'
import { noticesMetric } from '../services/notices/metric.ts'
import { Cluster } from './cluster.ts'
import { createMirror } from './creation.ts'
import { reencryptMirrors } from './credentials.ts'
import { describeMirror } from './description.ts'
import { newMirrorIn, stopIn } from './details.ts'
import type { AllFetchers } from './fetchers.ts'
import { missedIn } from './gaps.ts'
import { problemOf, refusal } from './problems.ts'
import { definitionOf, RunningMirror } from './running-mirror.ts'
import { isStopped, stopAsPlanned, stopAtOnce } from './stopping.ts'

/** After a change of the metadata, the partitions are looked at soon, then ever more rarely. */
const FIRST_LOOK_MS = 5
const LAST_LOOK_MS = 1_000
const STATUS_TIMEOUT_MS = 5_000
/** How long the creation of a mirror waits for its topics. */
const FIRST_SYNC_MS = 15_000
const POLL_MS = 50

const NO_STATUS: MirrorStatus = { copies: [], sync: null }

/** The mirrors of the cluster as one broker runs them, and the requests about them. */
export class RunningMirrors implements Mirroring {
  readonly #cluster: Cluster
  /** A separate client for status requests, which must not queue behind changes that wait long. */
  readonly #asking: KafkaClient
  readonly #running = new Map<string, RunningMirror>()
  readonly #allFetchers: AllFetchers = new Set()
  #look: { readonly timer: Timer; readonly afterMs: number } | undefined
  #isStopped = false

  constructor(host: MirrorHost, client: KafkaClient) {
    this.#cluster = new Cluster(host, client)
    this.#asking = client.fork()
    host.metadata.subscribe(() => this.#lookAfter(FIRST_LOOK_MS))
    this.#lookAfter(FIRST_LOOK_MS)
    if (this.#cluster.keyring.isConfigured) void this.#reencrypt()
  }

  /** Re-encrypts secrets only at the start, or brokers with different keys would never finish. */
  async #reencrypt(): Promise<void> {
    while (!this.#isStopped) {
      try {
        return await reencryptMirrors(this.#cluster)
      } catch (error) {
        if (this.#isStopped) return
        this.#cluster.logger.warn({ reason: problemOf(error) }, 'mirrors keep their former keys')
        // A retry needs no pause, since the client has already waited for a controller.
        if (!(error instanceof Error && isRetriable(error))) return
      }
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#look?.timer.cancel()
    for (const mirror of this.#running.values()) mirror.stop()
    this.#running.clear()
    this.#cluster.client.close()
  }

  metrics() {
    const cluster = this.#cluster
    const described = [...this.#running].flatMap(([name, { status }]) => {
      const mirror = cluster.image.mirrors.get(name)
      return mirror === undefined ? [] : describeMirror(cluster, mirror, [status], [])
    })
    return [noticesMetric('mirror', described)]
  }

  statuses(): ReadonlyMap<string, MirrorStatus> {
    return new Map([...this.#running].map(([name, { status }]) => [name, status]))
  }

  #lookAfter(afterMs: number): void {
    if (this.#isStopped || this.#look?.afterMs === afterMs) return
    this.#look?.timer.cancel()
    const timer = this.#cluster.host.clock.after(afterMs, () => {
      this.#look = undefined
      this.#follow()
      const { image } = this.#cluster
      const isAtWork = [...image.mirrors.values()].some(
        ({ name, isStopped }) => !isStopped || this.#cluster.topicsOf(name).length > 0,
      )
      if (isAtWork) this.#lookAfter(Math.min(LAST_LOOK_MS, afterMs * 3))
    })
    this.#look = { timer, afterMs }
  }

  #follow(): void {
    const { mirrors } = this.#cluster.image
    for (const [name, running] of this.#running) {
      const mirror = mirrors.get(name)
      if (mirror !== undefined && definitionOf(mirror) === running.definition) continue
      running.stop()
      this.#running.delete(name)
    }
    for (const [name, mirror] of mirrors) {
      const running =
        this.#running.get(name) ?? new RunningMirror(this.#cluster, mirror, this.#allFetchers)
      this.#running.set(name, running)
      running.update()
      running.logProblems()
    }
  }

  async handle(request: OttlaMirrorRequest): Promise<OttlaMirrorResponse> {
    try {
      const details = Buffer.from(JSON.stringify(await this.#carryOut(request)))
      return { errorCode: ErrorCode.NONE, errorMessage: null, details }
    } catch (error) {
      const otherwise =
        error instanceof NetworkError ? ErrorCode.NETWORK_EXCEPTION : ErrorCode.INVALID_REQUEST
      const errorCode = error instanceof BrokerError ? error.code : otherwise
      return { errorCode, errorMessage: problemOf(error), details: Buffer.alloc(0) }
    }
  }

  async #carryOut({ action, name, details }: OttlaMirrorRequest): Promise<unknown> {
    const cluster = this.#cluster
    switch (action) {
      case 'create':
        await createMirror(cluster, name, newMirrorIn(details))
        cluster.logger.info({ mirror: name }, 'mirror created')
        return this.#describeOnceSynced(name)
      case 'describe': {
        const names = name === '' ? [...cluster.image.mirrors.keys()].sort() : [name]
        return Promise.all(names.map((each) => this.#describe(each)))
      }
      case 'status':
        return this.#running.get(name)?.status ?? NO_STATUS
      case 'stop':
        return this.#stop(name, stopIn(details))
      case 'accept': {
        const lacking = cluster.topicsOf(name).filter((topic) => missedIn(topic) > 0)
        await cluster.alter(name, { type: 'accept', topicIds: lacking.map((it) => it.topicId) })
        return null
      }
      case 'delete':
        await cluster.alter(name, { type: 'delete' })
        cluster.logger.info({ mirror: name }, 'mirror deleted')
        return null
      default:
        throw refusal('there is no such action for mirrors')
    }
  }

  async #describe(name: string): Promise<MirrorDescription> {
    const cluster = this.#cluster
    const unanswered: MirrorProblem[] = []
    const statusAt = async (brokerId: number) => {
      if (brokerId === cluster.host.brokerId) return this.#running.get(name)?.status ?? NO_STATUS
      try {
        const connection = await this.#asking.broker(brokerId)
        return await mirrorAction(connection, 'status', name, null, STATUS_TIMEOUT_MS)
      } catch (error) {
        const message = `broker ${brokerId} of this cluster does not answer: ${problemOf(error)}`
        unanswered.push({ topic: null, message })
        return NO_STATUS
      }
    }
    const brokers = cluster.mirror(name).isStopped ? [] : [...cluster.image.brokers.values()]
    const inService = brokers.filter(({ fenced }) => !fenced)
    const statuses = await Promise.all(inService.map(({ brokerId }) => statusAt(brokerId)))
    return describeMirror(cluster, cluster.mirror(name), statuses, unanswered)
  }

  async #describeOnceSynced(name: string): Promise<MirrorDescription> {
    const { clock } = this.#cluster.host
    const untilMs = clock.monotonicMs() + FIRST_SYNC_MS
    for (;;) {
      await pause(clock, POLL_MS)
      const described = await this.#describe(name)
      const { syncedAtMs, lagRecords, problems } = described
      const isSettled = (syncedAtMs !== null && lagRecords !== null) || problems.length > 0
      if (isSettled || this.#isStopped || clock.monotonicMs() > untilMs) return described
    }
  }

  async #stop(name: string, request: MirrorStop): Promise<StopProgress> {
    const cluster = this.#cluster
    const isAtOnce = request.isForced || isStopped(cluster, name, request)
    if (!isAtOnce && cluster.coordinatorId !== cluster.host.brokerId) {
      return this.#stopAtCoordinator(name, request)
    }
    const coordinator = this.#running.get(name)?.coordinator
    const stopping = isAtOnce
      ? stopAtOnce(cluster, name, request)
      : coordinator && stopAsPlanned(cluster, coordinator, name, request)
    if (stopping === undefined) throw noCoordinator()
    const progress = await stopping
    if (progress.hasStopped) {
      const { topics, warnings } = progress
      const fields = { mirror: name, topics, isForced: request.isForced, warnings }
      cluster.logger.info(fields, 'topics are no longer mirrored')
    }
    return progress
  }

  async #stopAtCoordinator(name: string, request: MirrorStop): Promise<StopProgress> {
    const { coordinatorId, client, host } = this.#cluster
    // Requests go only to lower ids, so that brokers that disagree cannot pass one in a circle.
    if (coordinatorId < 0 || coordinatorId > host.brokerId) throw noCoordinator()
    const own = client.fork()
    try {
      const connection = await own.broker(coordinatorId)
      return await mirrorAction(connection, 'stop', name, request, LONG_ACTION_MS)
    } finally {
      own.close()
    }
  }
}

function noCoordinator(): BrokerError {
  return new BrokerError(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'no broker runs the mirror just now')
}
