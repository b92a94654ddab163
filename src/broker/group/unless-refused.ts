import { KafkaError } from '#protocol'

/** Awaits a coordinator's response. Resolves to undefined if it refuses, as while it loads. */
export async function unlessRefused<Value>(response: Promise<Value>): Promise<Value | undefined> {
  try {
    return await response
  } catch (error) {
    if (error instanceof KafkaError) return undefined
    throw error
  }
}
