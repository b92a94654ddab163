import { KafkaError } from '#protocol'

/** Awaits an answer of `Groups`. Resolves to undefined if the coordinator refuses, for example because it is loading. */
export async function unlessRefused<Value>(answer: Promise<Value>): Promise<Value | undefined> {
  try {
    return await answer
  } catch (error) {
    if (error instanceof KafkaError) return undefined
    throw error
  }
}
