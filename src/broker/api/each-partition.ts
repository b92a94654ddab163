import { ErrorCode, errorName, KafkaError } from '#protocol'
import { BrokenInvariant } from '../../base/assert.ts'
import { eachInChunks, TimeBudget } from '../../env/time-budget.ts'
import type { RequestContext } from './request-context.ts'

/**
 * Calls `work` for each element in turn, and yields to other requests during long lists. A
 * `KafkaError` is passed to `failed` with its code. Any other error is a bug: it is logged, and
 * `failed` gets UNKNOWN_SERVER_ERROR.
 */
export async function eachElement<Element, Result>(
  context: RequestContext,
  elements: readonly Element[],
  work: (element: Element) => Result | Promise<Result>,
  failed: (element: Element, errorCode: ErrorCode, message: string) => Result,
  budget = new TimeBudget(context.broker.clock),
): Promise<Result[]> {
  const results: Result[] = []
  for (const element of elements) {
    let mayBeLong = false
    try {
      const result = work(element)
      mayBeLong = result instanceof Promise
      results.push(result instanceof Promise ? await result : result)
    } catch (error) {
      results.push(resultOf(context, error, element, failed))
    }
    if (budget.isOver(mayBeLong)) await budget.pause()
  }
  return results
}

/**
 * Like `eachElement`, but begins with an element before the earlier ones are done. For work that
 * waits, for a disk or for another broker: the waits of thousands of elements would add up to more
 * than the timeouts of clients.
 */
export function eachAtOnce<Element, Result>(
  context: RequestContext,
  elements: readonly Element[],
  work: (element: Element) => Promise<Result>,
  failed: (element: Element, errorCode: ErrorCode, message: string) => Result,
): Promise<Result[]> {
  return eachInChunks(context.broker.clock, elements, (element) =>
    work(element).catch((error: unknown) => resultOf(context, error, element, failed)),
  )
}

/** Like `eachElement`, for the partitions of a message that groups them by topic name. */
export async function eachPartition<Partition, Result>(
  context: RequestContext,
  topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[],
  work: (topic: string, partition: Partition) => Result | Promise<Result>,
  failed: (partition: Partition, errorCode: ErrorCode, message: string) => Result,
): Promise<{ name: string; partitions: Result[] }[]> {
  const results: { name: string; partitions: Result[] }[] = []
  const budget = new TimeBudget(context.broker.clock)
  for (const { name, partitions } of topics) {
    const workOn = (partition: Partition) => work(name, partition)
    results.push({
      name,
      partitions: await eachElement(context, partitions, workOn, failed, budget),
    })
  }
  return results
}

function resultOf<Element, Result>(
  context: RequestContext,
  error: unknown,
  element: Element,
  failed: (element: Element, errorCode: ErrorCode, message: string) => Result,
): Result {
  const errorCode = codeOf(context, error)
  const message = error instanceof KafkaError ? error.message : errorName(errorCode)
  return failed(element, errorCode, message)
}

/** Returns the error code to answer with. A `BrokenInvariant` is rethrown to end the process. */
function codeOf(context: RequestContext, error: unknown): ErrorCode {
  if (error instanceof KafkaError) return error.code
  if (error instanceof BrokenInvariant) throw error
  context.broker.logger.error(
    { err: error, clientId: context.clientId },
    'request failed unexpectedly',
  )
  return ErrorCode.UNKNOWN_SERVER_ERROR
}

/**
 * Returns a promise while this broker fetches the last records of some of these partitions from their
 * old leader. The metadata names it already, and some calls of clients fail at a refusal.
 */
export function whenTakenOver<Partition>(
  { broker: { replicas } }: RequestContext,
  topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[],
  indexOf: (partition: Partition) => number,
): Promise<unknown> | undefined {
  if (!replicas.handovers.hasTakeovers) return undefined
  const waits = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap((each) => {
      const partition = replicas.find(name, false, indexOf(each))
      return (partition && replicas.handovers.whenTakenOver(partition)) ?? []
    }),
  )
  return Promise.all(waits)
}
