import type { Method } from '../../../http/router.ts'
import { INTEGER, inPath, inQuery, TEXT } from '../openapi-parts.ts'

export interface Operation {
  readonly id: string
  readonly summary: string
  /** The schemas of the request, by media type. */
  readonly body?: Readonly<Record<string, object>>
  readonly query?: Readonly<Record<string, string>>
  /** The status of success. It defaults to 200 with a result, and to 204 without one. */
  readonly status?: number
  readonly result?: Readonly<Record<string, object>>
}

/** One route for the OpenAPI file. Its path has parameters like `{topic}`. */
export type Row = readonly [Method, path: string, Operation]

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
  const ofPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) =>
    inPath(name, name === 'partition' || name === 'broker' ? INTEGER : TEXT),
  )
  const ofQuery = Object.entries(query).map(([name, text]) => inQuery(name, text, INTEGER))
  return {
    operationId: id,
    tags: [tag],
    summary,
    parameters: [...ofPath, ...ofQuery],
    ...(body && { requestBody: content(body) }),
    responses: { [status]: { description: summary, ...(result && content(result)) } },
  }
}
