import { Ajv2020 } from 'ajv/dist/2020.js'
import { expect } from 'vitest'
import { openApiDocument } from '../../../src/gateways/http/document.ts'
import type { Answer } from './gateway.ts'

export interface DescribedOperation {
  readonly operationId?: string
  readonly security?: readonly object[]
  readonly parameters?: readonly { readonly name: string; readonly in: string }[]
  readonly requestBody?: { readonly content: object }
  readonly responses: Record<string, { readonly content?: Record<string, { schema?: object }> }>
}

export const document = openApiDocument() as {
  readonly paths: Record<string, Record<string, DescribedOperation>>
  readonly components: { readonly schemas: Record<string, object> }
}

/** All operations of the document. Parameters that a path has for all of them are added. */
export const operations = Object.entries(document.paths).flatMap(([path, item]) => {
  const { parameters: shared = [], ...byMethod } = item as Pick<DescribedOperation, 'parameters'>
  return Object.entries(byMethod as typeof item).map(([verb, operation]) => ({
    ...operation,
    method: verb.toUpperCase(),
    path,
    parameters: [...shared, ...(operation.parameters ?? [])],
  }))
})

const ajv = new Ajv2020({ strict: false, validateFormats: false })
ajv.addSchema(document, 'openapi')

/** Compiles the schema at this place of the document. */
export function validatorAt(...place: readonly string[]) {
  const steps = place.map((step) => encodeURIComponent(step.replaceAll('/', '~1')))
  return ajv.getSchema(`openapi#/${steps.join('/')}`)
}

/** Checks that the OpenAPI file has the status, the content type and the form of a response. */
export function expectDescribed(method: string, path: string, answer: Answer): void {
  const fits = (pattern: string) =>
    new RegExp(`^${pattern.replace(/\{\w+\}/g, '[^/]+')}(\\?|$)`).test(path)
  const verb = method.toLowerCase()
  const pattern = Object.keys(document.paths).find(
    (each) => fits(each) && document.paths[each]![verb],
  )
  const request = `${method} ${path.slice(0, 100)}, answered with ${answer.status}`
  expect(pattern, request).toBeDefined()
  const { responses } = document.paths[pattern!]![verb]!
  const own = [String(answer.status), `${String(answer.status)[0]}XX`]
  const status = [...own, ...(answer.status >= 400 ? ['default'] : [])].find(
    (each) => responses[each],
  )
  expect(status, request).toBeDefined()
  if (answer.json === undefined) return
  const type = answer.headers.get('content-type')!.split(';')[0]!
  const validate = validatorAt(
    'paths',
    pattern!,
    verb,
    'responses',
    status!,
    'content',
    type,
    'schema',
  )
  expect(validate, `${request} as ${type}`).toBeDefined()
  expect(validate!(answer.json) ? [] : validate!.errors, request).toEqual([])
}
