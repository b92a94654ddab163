// How commands tell what a cluster that is partly down could not answer.
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { lacksController } from '../../../client/quorum.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

const MAX_NAMES = 10

export function someNames(names: readonly string[]): string {
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : ''
  return names.slice(0, MAX_NAMES).join(', ') + more
}

/** Prints one warning for each cause, with the names of what has failed by it. */
export function warnOfGaps(
  { complain }: ToolContext,
  lacking: string,
  failures: ReadonlyMap<string, Error>,
): void {
  for (const [cause, own] of Map.groupBy([...failures], ([, { message }]) => message)) {
    complain(`ottla: warning: ${lacking} ${someNames(own.map(([name]) => name))}: ${cause}`)
  }
}

/** Throws `ToolFailure` sooner than a request for the controller would time out. */
export async function requireController(client: KafkaClient): Promise<void> {
  await client.withRetries(() => client.anyBroker())
  if (await lacksController(client))
    throw new ToolFailure('no controller answers; see ottla cluster info')
}
