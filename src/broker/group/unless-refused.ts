import { KafkaError } from '#protocol'

/**
 * Awaits a response of `GroupCoordinator`. Resolves to undefined if the coordinator refuses, for
 * example because it is loading.
 */
export async function unlessRefused<Value>(response: Promise<Value>): Promise<Value | undefined> {
  try {
    return await response
  } catch (error) {
    if (error instanceof KafkaError) return undefined
    throw error
  }
}
