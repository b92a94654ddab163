import { KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts'
import { within } from '../env/pause.ts'
import type { Readiness } from '../http/health.ts'

const TIMEOUT_MS = 3_000
/** Anybody may ask, so all checks within this time share one request to the cluster. */
const MAX_AGE_MS = 1_000
const NO_ANSWER = ['the cluster does not answer']

/** A service without a broker is ready while it can connect to its cluster, and gets an answer. */
export function clusterReadiness(options: KafkaClientOptions): Readiness {
  const { clock } = options.world
  let latest: Promise<readonly string[]> | undefined
  let validUntilMs = 0
  const ask = async () => {
    const client = new KafkaClient(options)
    const answered = client.metadata([]).then(
      () => [],
      () => NO_ANSWER,
    )
    validUntilMs = Number.POSITIVE_INFINITY
    const reasons = await within(clock, TIMEOUT_MS, answered, () => NO_ANSWER)
    validUntilMs = clock.monotonicMs() + MAX_AGE_MS
    client.close()
    return reasons
  }
  return () => {
    if (latest === undefined || clock.monotonicMs() > validUntilMs) latest = ask()
    return latest
  }
}
