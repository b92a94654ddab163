import { BrokerError } from '../../client/broker-error.ts'
import { NetworkError } from '../../env/env.ts'
import type { HttpHead, HttpRequest, HttpResponse } from '../../env/node/http-server.ts'
import { SCHEMA_TYPES } from './formats/format.ts'
import {
  isSet,
  newSchemaIn,
  prefixIn,
  schemaIn,
  textFields,
  versionFields,
  versionNamed,
  writingIn,
} from './http-fields.ts'
import { isObject, type JsonObject, parsedJson } from './json.ts'
import type { Registry } from './registry.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import { ALL, MODES, oneOf, type Schema, type StoredSchema } from './stored-schemas.ts'

export interface RegistryFacts {
  readonly clusterId: () => Promise<string>
  readonly version: string
}

interface Send {
  readonly registry: Registry
  readonly facts: RegistryFacts
  /** The decoded parts of the path that the route's groups match. */
  readonly parts: readonly string[]
  readonly query: URLSearchParams
  readonly body: JsonObject
}

type Route = readonly [method: string, path: RegExp, run: (send: Send) => unknown]

const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'

/**
 * Answers a request with the paths, fields and error codes of Confluent's Schema Registry. Rejects
 * only because of a bug.
 */
export async function respond(
  { method, path, query, body }: HttpRequest,
  registry: Registry,
  facts: RegistryFacts,
): Promise<HttpResponse> {
  try {
    const trimmed = path.replace(/(?<=.)\/$/, '')
    const here = routes.filter(([, pattern]) => pattern.test(trimmed))
    if (here.length === 0) throw notFound()
    const route = here.find((each) => each[0] === method)
    if (route === undefined) throw new RegistryError(405, 'HTTP 405 Method Not Allowed')
    const parts = route[1].exec(trimmed)?.slice(1).map(decoded) ?? []
    const result = await route[2]({ registry, facts, parts, query, body: parsed(body) })
    return reply(200, Array.isArray(result) ? pageOf(result, query) : result)
  } catch (error) {
    if (error instanceof RegistryError) return failure(error.code, error.message, error.status)
    if (!(error instanceof BrokerError || error instanceof NetworkError)) throw error
    return failure(RegistryErrorCode.STORE_FAILED, `The cluster: ${error.message}`, 500)
  }
}

function notFound(): RegistryError {
  return new RegistryError(404, 'HTTP 404 Not Found')
}

/**
 * Whether the request could change schemas or settings. Schemas are looked up and compared with
 * POST.
 */
export function isChange({ method, path }: Pick<HttpHead, 'method' | 'path'>): boolean {
  if (method === 'GET' || method === 'HEAD') return false
  return method !== 'POST' || /^\/subjects\/[^/]+\/versions/.test(path)
}

/** The response to a client that may not do what it wants. */
export function refusalFor(access: 'allowed' | 'forbidden' | 'unknown'): HttpResponse | undefined {
  if (access === 'allowed') return undefined
  if (access === 'forbidden') return failure(403, 'Forbidden')
  return { ...failure(401, 'Unauthorized'), challenge: 'Basic realm="schema-registry"' }
}

const routes: readonly Route[] = [
  ['GET', /^\/$/, () => ({})],
  ['GET', /^\/contexts$/, () => ['.']],
  [
    'GET',
    /^\/v1\/metadata\/id$/,
    async ({ facts }) => ({
      scope: {
        path: [],
        clusters: {
          'kafka-cluster': await facts.clusterId(),
          'schema-registry-cluster': 'schema-registry',
        },
      },
    }),
  ],
  ['GET', /^\/v1\/metadata\/version$/, ({ facts }) => ({ version: facts.version, commitId: '' })],

  ['GET', /^\/schemas\/types$/, () => SCHEMA_TYPES],
  ['GET', /^\/schemas$/, listSchemas],
  [
    'GET',
    /^\/schemas\/ids\/([^/]+)$/,
    async (send) => textFields(formatted(send, (await withId(send))[0])),
  ],
  [
    'GET',
    /^\/schemas\/ids\/([^/]+)\/schema$/,
    async (send) => rawSchema(formatted(send, (await withId(send))[0])),
  ],
  [
    'GET',
    /^\/schemas\/ids\/([^/]+)\/subjects$/,
    async (send) => [...new Set((await placesOf(send)).map(({ subject }) => subject))],
  ],
  [
    'GET',
    /^\/schemas\/ids\/([^/]+)\/versions$/,
    async (send) => (await placesOf(send)).map(({ subject, version }) => ({ subject, version })),
  ],
  [
    'GET',
    /^\/schemas\/guids\/([^/]+)$/,
    async (send) => textFields(formatted(send, (await withGuid(send))[0])),
  ],
  [
    'GET',
    /^\/schemas\/guids\/([^/]+)\/ids$/,
    async (send) => {
      const ids = new Set((await withGuid(send)).map(({ id }) => id))
      return [...ids].map((id) => ({ context: '.', id }))
    },
  ],

  [
    'GET',
    /^\/subjects$/,
    async ({ registry, query }) => {
      const subjects = isSet(query, 'deletedOnly')
        ? onlyDeleted(await registry.schemas(true)).map(({ subject }) => subject)
        : await registry.subjects(isSet(query, 'deleted'))
      return [...new Set(subjects)].filter((subject) => subject.startsWith(prefixIn(query)))
    },
  ],
  [
    'POST',
    /^\/subjects\/([^/]+)$/,
    async ({ registry, parts: [subject = ''], query, body }) =>
      versionFields(
        await registry.lookUp(subject, schemaIn(body), isSet(query, 'deleted'), writingIn(query)),
      ),
  ],
  [
    'GET',
    /^\/subjects\/([^/]+)\/metadata$/,
    async (send) => {
      const {
        registry,
        parts: [subject = ''],
        query,
      } = send
      const values = query.getAll('value')
      const properties = query.getAll('key').map((key, at) => [key, values[at] ?? ''] as const)
      const isForDeleted = isSet(query, 'deleted')
      const found = await registry.latestWith(subject, new Map(properties), isForDeleted)
      return versionFields(formatted(send, found))
    },
  ],
  [
    'DELETE',
    /^\/subjects\/([^/]+)$/,
    ({ registry, parts: [subject = ''], query }) =>
      registry.deleteSubject(subject, isSet(query, 'permanent')),
  ],
  [
    'GET',
    /^\/subjects\/([^/]+)\/versions$/,
    async ({ registry, parts: [subject = ''], query }) => {
      const isForDeleted = isSet(query, 'deletedOnly')
      const versions = await registry.versions(subject, isForDeleted || isSet(query, 'deleted'))
      return (isForDeleted ? onlyDeleted(versions) : versions).map(({ version }) => version)
    },
  ],
  [
    'POST',
    /^\/subjects\/([^/]+)\/versions$/,
    async (send) => {
      const {
        registry,
        parts: [subject = ''],
        query,
        body,
      } = send
      const stored = await registry.register(subject, newSchemaIn(body), writingIn(query))
      // Clients keep it in place of what they have sent, so a descriptor must remain one.
      const answered = query.has('format') ? formatted(send, stored) : stored
      const { subject: _, id, ...fields } = versionFields(answered)
      // The id comes first, as from Confluent's, for scripts that cut it out.
      return { id, ...fields }
    },
  ],
  [
    'GET',
    /^\/subjects\/([^/]+)\/versions\/([^/]+)$/,
    async (send) => versionFields(formatted(send, await version(send))),
  ],
  [
    'GET',
    /^\/subjects\/([^/]+)\/versions\/([^/]+)\/schema$/,
    async (send) => rawSchema(formatted(send, await version(send))),
  ],
  [
    'GET',
    /^\/subjects\/([^/]+)\/versions\/([^/]+)\/referencedby$/,
    ({ registry, parts: [subject = '', name = ''] }) =>
      registry.referringTo(subject, versionNamed(name)),
  ],
  [
    'DELETE',
    /^\/subjects\/([^/]+)\/versions\/([^/]+)$/,
    ({ registry, parts: [subject = '', name = ''], query }) =>
      registry.deleteVersion(subject, versionNamed(name), isSet(query, 'permanent')),
  ],

  ['POST', /^\/compatibility\/subjects\/([^/]+)\/versions$/, checkCompatibility],
  ['POST', /^\/compatibility\/subjects\/([^/]+)\/versions\/([^/]+)$/, checkCompatibility],

  ['GET', /^\/config(?:\/([^/]+))?$/, getSettings],
  [
    'PUT',
    /^\/config(?:\/([^/]+))?$/,
    async ({ registry, parts: [subject = ALL], body: { compatibility, ...others } }) => {
      const change = compatibility === undefined ? {} : { compatibilityLevel: compatibility }
      const settings = await registry.changeSettings(subject, { ...others, ...change })
      const { compatibilityLevel, ...rest } = settings
      return { compatibility: compatibilityLevel, ...rest }
    },
  ],
  [
    'DELETE',
    /^\/config(?:\/([^/]+))?$/,
    ({ registry, parts: [subject = ALL] }) => registry.deleteSettings(subject),
  ],
  ['GET', /^\/mode(?:\/([^/]+))?$/, getMode],
  ['PUT', /^\/mode(?:\/([^/]+))?$/, putMode],
  [
    'DELETE',
    /^\/mode(?:\/([^/]+))?$/,
    async ({ registry, parts: [subject = ALL] }) => ({
      mode: (await registry.setMode(subject, undefined)) ?? null,
    }),
  ],
]

function onlyDeleted(schemas: readonly StoredSchema[]): readonly StoredSchema[] {
  return schemas.filter(({ deleted }) => deleted)
}

async function listSchemas({ registry, query }: Send): Promise<unknown> {
  const schemas = await registry.schemas(isSet(query, 'deleted'))
  const chosen = schemas.filter(({ subject }) => subject.startsWith(prefixIn(query)))
  const latestOnly = isSet(query, 'latestOnly')
  return chosen
    .filter(({ subject }, at) => !latestOnly || chosen[at + 1]?.subject !== subject)
    .map(versionFields)
}

function formatted({ registry, query }: Send, stored: StoredSchema): StoredSchema {
  return registry.formatted(stored, query.get('format') === 'serialized')
}

async function withId({ registry, parts: [id = ''] }: Send) {
  if (!/^\d{1,10}$/.test(id)) throw notFound()
  return registry.withId(Number(id))
}

function withGuid({ registry, parts: [guid = ''] }: Send) {
  return registry.withGuid(guid.toLowerCase())
}

async function placesOf(send: Send): Promise<readonly StoredSchema[]> {
  const places = await withId(send)
  return places.filter(({ deleted }) => !deleted || isSet(send.query, 'deleted'))
}

function version({
  registry,
  parts: [subject = '', name = ''],
  query,
}: Send): Promise<StoredSchema> {
  return registry.version(subject, versionNamed(name), isSet(query, 'deleted'))
}

async function checkCompatibility(send: Send): Promise<unknown> {
  const { registry, parts, query, body } = send
  const [subject = '', name] = parts
  const against = name === undefined ? undefined : versionNamed(name)
  const messages = await registry.problemsAfter(subject, schemaIn(body), against)
  const verdict = { is_compatible: messages.length === 0 }
  return isSet(query, 'verbose') ? { ...verdict, messages } : verdict
}

async function getSettings({ registry, parts: [subject = ALL], query }: Send): Promise<unknown> {
  const own = await registry.settings(subject)
  const settings =
    own ?? (isSet(query, 'defaultToGlobal') ? await registry.settings(ALL) : undefined)
  if (settings !== undefined) return settings
  const reason = `Subject '${subject}' does not have subject-level compatibility configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_CONFIG, reason)
}

async function getMode({ registry, parts: [subject = ALL], query }: Send): Promise<unknown> {
  const own = await registry.mode(subject)
  const mode = own ?? (isSet(query, 'defaultToGlobal') ? await registry.mode(ALL) : undefined)
  if (mode !== undefined) return { mode }
  const reason = `Subject '${subject}' does not have subject-level mode configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_MODE, reason)
}

async function putMode({ registry, parts: [subject = ALL], query, body }: Send): Promise<unknown> {
  const mode = oneOf(MODES, body['mode'])
  if (mode === undefined) {
    const reason = `Invalid mode. Valid values are ${MODES.join(', ')}`
    throw new RegistryError(RegistryErrorCode.INVALID_MODE, reason)
  }
  await registry.setMode(subject, mode, isSet(query, 'force'))
  return { mode }
}

function pageOf(list: readonly unknown[], query: URLSearchParams): readonly unknown[] {
  const offset = Number(query.get('offset') ?? 0)
  const limit = Number(query.get('limit') ?? -1)
  return limit < 0 ? list.slice(offset) : list.slice(offset, offset + limit)
}

/** A schema as the whole body of the response. */
class RawText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

function rawSchema({ schema }: Schema): RawText {
  return new RawText(schema)
}

/** `:.:` before a subject names the default context, which is the only one. */
function decoded(part: string | undefined): string {
  try {
    return decodeURIComponent(part ?? '').replace(/^:\.:/, '')
  } catch {
    throw notFound()
  }
}

function parsed(body: string): Send['body'] {
  if (body === '') return {}
  const json = parsedJson(body)
  if (isObject(json)) return json
  throw new RegistryError(400, 'The body of the request is not a JSON object')
}

function reply(status: number, value: unknown): HttpResponse {
  const body = value instanceof RawText ? value.text : JSON.stringify(value)
  return { status, contentType: CONTENT_TYPE, body }
}

function failure(code: number, message: string, status = code): HttpResponse {
  return reply(status, { error_code: code, message })
}
