// What the descriptions of v2 and v3 are built from.
import type { Method } from '../../http/router.ts'

export interface Operation {
  readonly id: string
  readonly summary: string
  /** The schemas of the request, by media type. */
  readonly body?: Readonly<Record<string, object>>
  readonly query?: Readonly<Record<string, string>>
  /** Default: 200 with a result, else 204. */
  readonly status?: number
  readonly result?: Readonly<Record<string, object>>
}

/** The path has parameters like `{topic}`. */
export type Row = readonly [Method, path: string, Operation]

export const TEXT = { type: 'string' }
export const INTEGER = { type: 'integer' }
export const BOOLEAN = { type: 'boolean' }
export const BASE64 = { type: ['string', 'null'], contentEncoding: 'base64' }

export function ref(name: string) {
  return { $ref: `#/components/schemas/${name}` }
}

export function listOf(items: object) {
  return { type: 'array', items }
}

export function object(properties: Readonly<Record<string, object>>, ...required: string[]) {
  return { type: 'object', properties, ...(required.length > 0 && { required }) }
}

export function orNull({ type }: { readonly type: string }) {
  return { type: [type, 'null'] }
}

export function pathsOf(tag: string, rows: readonly Row[]) {
  const paths: Record<string, Record<string, object>> = {}
  for (const [method, path, operation] of rows) {
    paths[path] = { ...paths[path], [method.toLowerCase()]: described(tag, path, operation) }
  }
  return paths
}

function described(tag: string, path: string, operation: Operation) {
  const { id, summary, body, query = {}, result, status = result ? 200 : 204 } = operation
  const content = (schemas: Readonly<Record<string, object>>) => ({
    content: Object.fromEntries(
      Object.entries(schemas).map(([type, schema]) => [type, { schema }]),
    ),
  })
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: name === 'partition' || name === 'broker' ? INTEGER : TEXT,
  }))
  const inQuery = Object.entries(query).map(([name, description]) => ({
    name,
    in: 'query',
    description,
    schema: INTEGER,
  }))
  return {
    operationId: id,
    tags: [tag],
    summary,
    parameters: [...inPath, ...inQuery],
    ...(body && { requestBody: content(body) }),
    responses: { [status]: { description: summary, ...(result && content(result)) } },
  }
}
