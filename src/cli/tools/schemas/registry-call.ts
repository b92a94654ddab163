import type { JsonObject } from '../../../base/json/json.ts'

/** A request to the REST API of Confluent's Schema Registry. */
export interface RegistryCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** The route's pattern, such as `/subjects/:subject`. */
  readonly route: string
  readonly path?: Readonly<Record<string, string>>
  readonly query?: Readonly<Record<string, string>>
  readonly body?: JsonObject
}

/** Access to a registry, either over HTTP or directly through its topic. */
export interface RegistryConnection {
  /** Resolves to the JSON of the answer. Rejects with `RegistryError` for a refusal. */
  call(call: RegistryCall): Promise<unknown>
  close(): void
}
