// These helpers build the OpenAPI descriptions in the `openapi.ts` files.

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

export function jsonContent(schema: object) {
  return { content: { 'application/json': { schema } } }
}

export function jsonAnswer(description: string, schema: object = ref('Error')) {
  return { description, ...jsonContent(schema) }
}

export function inPath(name: string, schema: object = TEXT) {
  return { name, in: 'path', required: true, schema }
}

export function inQuery(name: string, description: string, schema: object = TEXT) {
  return { name, in: 'query', description, schema }
}
