import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Logger, Timer } from '../../env/env.ts'
import { refusalFor } from '../refusals.ts'
import { promptly } from './outages.ts'
import { type Offsets, readOffsets, type Sample, sampleOf } from './sample.ts'
import { StuckPartitions, type Wait } from './stuck-partitions.ts'

export interface History {
  readonly samples: Sample[]
  waits?: readonly Wait[]
  /** Why the last sample is missing. */
  problem?: string | undefined
}

interface Sampling extends History {
  /** A client with connections of its own, so that no view waits for a sample. */
  readonly fork: KafkaClient
  readonly stuck: StuckPartitions
  first?: Promise<void>
  last?: Offsets
  timer?: Timer
  askedMs: number
}

const KEPT_MS = 60 * 60_000
/** The usual time between samples. Consumers commit only every five seconds. */
const STEP_MS = 10_000
/** The pauses before the first samples are short, so that a chart soon has a line. */
const FIRST_STEPS_MS = [1_000, 2_000, 5_000]
/** A sample that takes the cluster long is taken less often. */
const REST_FACTOR = 50
const MAX_REST_MS = 60_000
/** The limit on topics and groups in all samples of a history. Idle ones do not count. */
const MAX_ENTRIES = 200_000

/**
 * A cluster keeps only the latest offsets, so the console samples them. Each client has a history
 * of what the cluster shows to it. That of a visitor with an own login to the cluster lasts from the
 * first look at the overview until an hour after the last.
 */
export class Sampler {
  readonly #schemasTopic: string
  readonly #logger: Pick<Logger, 'error'>
  readonly #all = new Map<KafkaClient, Sampling>()

  constructor(schemasTopic: string, logger: Pick<Logger, 'error'>) {
    this.#schemasTopic = schemasTopic
    this.#logger = logger
  }

  /** Samples without a visitor, so that the first one learns who is stuck. */
  watch(client: KafkaClient): void {
    const own = this.#samplingOf(client)
    own.askedMs = Number.POSITIVE_INFINITY
    own.timer ??= client.world.clock.after(STEP_MS, () => void this.#begin(client, own))
  }

  async of(client: KafkaClient): Promise<History> {
    const own = this.#samplingOf(client)
    own.askedMs = Math.max(own.askedMs, client.world.clock.monotonicMs())
    await promptly(client, this.#begin(client, own))
    return own
  }

  waitsOf(client: KafkaClient): readonly Wait[] {
    return this.#all.get(client)?.waits ?? []
  }

  /** Stops sampling and drops all histories, until somebody asks again. */
  forget(): void {
    for (const [client, own] of this.#all) this.#end(client, own)
  }

  #samplingOf(client: KafkaClient): Sampling {
    return this.#all.getOrInsertComputed(client, () => {
      return { fork: client.fork(), stuck: new StuckPartitions(), samples: [], askedMs: 0 }
    })
  }

  #begin(client: KafkaClient, own: Sampling): Promise<void> {
    if (own.first === undefined) own.timer?.cancel()
    own.first ??= this.#sample(client, own)
    return own.first
  }

  async #sample(client: KafkaClient, own: Sampling): Promise<void> {
    const { clock } = client.world
    const startMs = clock.monotonicMs()
    if (client.isClosed || startMs - own.askedMs > KEPT_MS) return this.#end(client, own)
    try {
      const reading = readOffsets(own.fork, this.#schemasTopic)
      // While a broker hangs, the last sample must not pass for the present.
      const offsets = await promptly(client, reading).catch((error: unknown) => {
        own.problem = refusalFor(error)?.message
        return reading
      })
      add(own.samples, sampleOf(offsets, own.last))
      own.last = offsets
      own.waits = await own.stuck.waitsAt(own.fork, offsets)
      own.problem = undefined
    } catch (err) {
      const refusal = refusalFor(err)
      if (refusal === undefined) this.#logger.error({ err }, 'the console failed to sample offsets')
      own.problem = refusal?.message ?? 'the log of the console says why'
    }
    if (this.#all.get(client) !== own) return
    const restMs = Math.min((clock.monotonicMs() - startMs) * REST_FACTOR, MAX_REST_MS)
    // During an outage, a sample is slow because it waits, and not because it burdens the cluster.
    const pauseMs =
      own.problem || own.last?.isWhole === false
        ? STEP_MS
        : (FIRST_STEPS_MS[own.samples.length - 1] ?? Math.max(STEP_MS, restMs))
    own.timer = clock.after(pauseMs, () => void this.#sample(client, own))
  }

  #end(client: KafkaClient, { timer, fork }: Sampling): void {
    timer?.cancel()
    fork.close()
    this.#all.delete(client)
  }
}

function add(samples: Sample[], latest: Sample): void {
  samples.push(latest)
  let entries = 0
  const lastToDrop = samples.findLastIndex(({ timeMs, written, groups }) => {
    entries += written.size + groups.length
    return entries > MAX_ENTRIES || latest.timeMs - timeMs > KEPT_MS
  })
  // Some samples always stay, or the short pauses of `FIRST_STEPS_MS` would apply again.
  samples.splice(0, Math.min(lastToDrop + 1, samples.length - FIRST_STEPS_MS.length - 1))
}
