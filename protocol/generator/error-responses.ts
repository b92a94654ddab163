import { isDeepStrictEqual } from 'node:util'
import {
  type Api,
  covers,
  type Field,
  intersect,
  isEmpty,
  type Message,
  type Struct,
} from './definitions.ts'
import { defaultExpression, isNullable } from './fields.ts'
import { mayBeLeftOut } from './types.ts'

const ERROR_CODES = ['errorCode', 'partitionErrorCode']
/** The fields that identify an item of a request, besides the item's first field. */
const NAMING = ['name', 'topicId', 'resourceName']
/** The request lists that a response list answers, where field names and versions do not tell. */
const PATHS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'AlterReplicaLogDirsResponse.results': [['dirs', 'topics']],
  'DescribeLogDirsResponse.results': [],
  'FetchResponse.responses': [['topics']],
}

/** A part of the request: the variable that holds it, and the fields that it has. */
interface Source {
  readonly variable: string
  readonly fields: readonly Field[]
}

/**
 * Returns the code of a function that refuses a whole request. Its response has the error code at
 * the top, or else for each item of the request, and defaults in all other fields.
 */
export function errorResponseCode({ request, response }: Api): string {
  const source = { variable: '_request', fields: request.root.fields }
  const object = objectCode(response, response.root, source, new Map())
  // The compiler lets only variables with an underscore be unused.
  return `(_request, _error) => (${object})`
}

/** Returns the code of a response struct. `given` has that of fields copied from the request. */
function objectCode(
  message: Message,
  { fields }: Struct,
  source: Source,
  given: ReadonlyMap<Field, string>,
): string {
  const own = fields.find(({ name }) => ERROR_CODES.includes(name))
  const codeOf = (field: Field): string | undefined => {
    if (field === own) return '_error.code'
    if (field.name === 'errorMessage') return '_error.message'
    const items = itemsOf(field)
    const versions = intersect(field.versions, message.validVersions)
    const isCovered = own && covers(own.versions, versions)
    if (items && hasErrorCode(items) && !isCovered) return listCode(message, field, items, source)
    if (mayBeLeftOut(field, message)) return undefined
    const isBytes = field.type.kind === 'primitive' && field.type.primitive === 'bytes'
    if (isBytes) return 'Buffer.alloc(0)'
    const isNull = field.type.kind !== 'array' && covers(field.nullableVersions, versions)
    return isNull ? 'null' : defaultExpression(field)
  }
  const members = fields.flatMap((field) => {
    const code = given.get(field) ?? codeOf(field)
    return code === undefined ? [] : `${field.name}: ${code}`
  })
  return `{ ${members.join(', ')} }`
}

/**
 * Returns the code of a response list, with one item for each item in the request's list of the
 * same name, or else in all its lists.
 */
function listCode(message: Message, list: Field, items: Struct, source: Source): string {
  const lists = source.fields.filter(
    ({ type, versions }) => type.kind === 'array' && !isEmpty(intersect(versions, list.versions)),
  )
  const same = lists.filter(({ name }) => name === list.name)
  const paths =
    PATHS[`${message.name}.${list.name}`] ??
    (same.length > 0 ? same : lists).map(({ name }) => [name])
  const parts = paths.map((path) => {
    let asked: Field | undefined
    let code = `[${source.variable}]`
    for (const step of path) {
      asked = (asked ? itemsOf(asked)?.fields : source.fields)?.find(({ name }) => name === step)
      code += `.flatMap((each) => each.${step} ?? [])`
    }
    if (asked === undefined)
      throw new Error(`${message.name}: the request has no ${path.join('.')}`)
    const item = { variable: `_${asked.name}`, fields: itemsOf(asked)?.fields ?? [] }
    const object = objectCode(message, items, item, naming(items, asked, item))
    return `...${code}.map((${item.variable}) => (${object}))`
  })
  return `[${parts.join(', ')}]`
}

/** Returns the code of the fields that say which item of the list `asked` a result is for. */
function naming({ fields }: Struct, asked: Field, item: Source): Map<Field, string> {
  const free = fields.filter(({ name }) => !/error/i.test(name))
  const ofType = (type: Field['type']) => free.find((field) => isDeepStrictEqual(field.type, type))
  const given = new Map<Field, string>()
  if (asked.type.kind === 'array' && asked.type.element.kind === 'primitive') {
    const field = ofType(asked.type.element)
    if (field !== undefined) given.set(field, item.variable)
  }
  for (const [at, from] of item.fields.entries()) {
    if (at > 0 && !NAMING.includes(from.name)) continue
    const field = free.find(({ name }) => name === from.name) ?? (at === 0 && ofType(from.type))
    if (field) given.set(field, `${item.variable}.${from.name}${isNullable(from) ? " ?? ''" : ''}`)
  }
  return given
}

function itemsOf({ type }: Field): Struct | undefined {
  return type.kind === 'array' && type.element.kind === 'struct' ? type.element.struct : undefined
}

function hasErrorCode({ fields }: Struct): boolean {
  return fields.some((field) => {
    const items = itemsOf(field)
    return items === undefined ? ERROR_CODES.includes(field.name) : hasErrorCode(items)
  })
}
