import type { JsonObject } from '../../../base/json/json.ts'

/** A request of Confluent's API. */
export interface RegistryCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** As in the registry's routes, such as `/subjects/:subject`. */
  readonly route: string
  readonly path?: Readonly<Record<string, string>>
  readonly query?: Readonly<Record<string, string>>
  readonly body?: JsonObject
}

/** A way to the schemas: a registry's port, or the topic behind it. */
export interface RegistryConnection {
  /** Resolves to the JSON of the answer. Rejects with `RegistryError` for a refusal. */
  call(call: RegistryCall): Promise<unknown>
  close(): void
}
