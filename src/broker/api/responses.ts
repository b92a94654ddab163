import { ErrorCode, KafkaError, Phrase, phrased } from '#protocol'

/** Returns the error fields that most admin responses have for each item. */
export function errorFields(error: KafkaError | undefined): {
  errorCode: number
  errorMessage: string | null
} {
  return error === undefined
    ? { errorCode: ErrorCode.NONE, errorMessage: null }
    : { errorCode: error.code, errorMessage: error.message }
}

/** Calls `run` with a response: at once if it is there, or else when its promise resolves. */
export function onResponse<Response, Result>(
  response: Response | Promise<Response>,
  run: (response: Response) => Result,
): Result | Promise<Result> {
  return response instanceof Promise ? response.then(run) : run(response)
}

/** Resolves to the error fields of a response about a single change. */
export async function outcomeOf(change: Promise<unknown>) {
  const outcome = await orKafkaError(change)
  return errorFields(outcome instanceof KafkaError ? outcome : undefined)
}

/** Resolves to the result of `run`, or to the `KafkaError` that it rejected with. */
export async function orKafkaError<Value>(run: Promise<Value>): Promise<Value | KafkaError> {
  try {
    return await run
  } catch (error) {
    if (error instanceof KafkaError) return error
    throw error
  }
}

/**
 * Returns the error code for a transactional request. PRODUCER_FENCED exists only from version
 * `fencedSince` on; before that, it is INVALID_PRODUCER_EPOCH. Throws the error again unless it is
 * a `KafkaError`.
 */
export function transactionErrorCode(
  error: unknown,
  apiVersion: number,
  fencedSince: number,
): ErrorCode {
  if (!(error instanceof KafkaError)) throw error
  const isFenced = error.code === ErrorCode.PRODUCER_FENCED
  return isFenced && apiVersion < fencedSince ? ErrorCode.INVALID_PRODUCER_EPOCH : error.code
}

/** Puts `client-id` before `user`, as Kafka does. Tests of @platformatic/kafka rely on that. */
export function inKafkaOrder<Part extends { readonly entityType: string }>(
  entity: readonly Part[],
): Part[] {
  return entity.toSorted(
    (one, other) => Number(one.entityType === 'user') - Number(other.entityType === 'user'),
  )
}

export const NO_AUTHORIZER = phrased(
  Phrase.noAuthorizer,
  'this broker has no authorizer; authorizer.class.name sets one',
)
