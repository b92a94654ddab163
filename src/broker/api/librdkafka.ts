import type { RequestContext } from './request-context.ts'

/** The names under which librdkafka and its bindings announce themselves (KIP-511). */
const NAMES = /rdkafka|^confluent-kafka-(?:python|go|dotnet|javascript)/

export function isLibrdkafka({ software }: RequestContext['caller']): boolean {
  return NAMES.test(software?.name ?? '')
}
