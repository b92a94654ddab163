import { HttpError } from '../../http/http-error.ts'
import type { PathParameters, Route } from '../../http/router.ts'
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
import type { JsonObject } from './json.ts'
import type { Registry } from './registry.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import { ALL, MODES, oneOf, type Schema, type StoredSchema } from './stored-schemas.ts'

export interface RegistryFacts {
  readonly clusterId: () => Promise<string>
  readonly version: string
  /** Its ACLs decide who may read and change schemas. */
  readonly topic: string
}

interface RegistryRequest {
  readonly registry: Registry
  readonly facts: RegistryFacts
  readonly path: PathParameters
  readonly query: URLSearchParams
  readonly body: JsonObject
}

/** Returns what is sent as JSON. */
export type RegistryHandler = (request: RegistryRequest) => unknown

/** With the paths and fields of Confluent's Schema Registry. */
export const routes: readonly Route<RegistryHandler>[] = [
  ['GET', '/', () => ({})],
  ['GET', '/contexts', () => ['.']],
  [
    'GET',
    '/v1/metadata/id',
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
  ['GET', '/v1/metadata/version', ({ facts }) => ({ version: facts.version, commitId: '' })],

  ['GET', '/schemas/types', () => SCHEMA_TYPES],
  ['GET', '/schemas', listSchemas],
  [
    'GET',
    '/schemas/ids/:id',
    async (request) => textFields(formatted(request, (await withId(request))[0])),
  ],
  [
    'GET',
    '/schemas/ids/:id/schema',
    async (request) => rawSchema(formatted(request, (await withId(request))[0])),
  ],
  [
    'GET',
    '/schemas/ids/:id/subjects',
    async (request) => [...new Set((await placesOf(request)).map(({ subject }) => subject))],
  ],
  [
    'GET',
    '/schemas/ids/:id/versions',
    async (request) =>
      (await placesOf(request)).map(({ subject, version }) => ({ subject, version })),
  ],
  [
    'GET',
    '/schemas/guids/:guid',
    async (request) => textFields(formatted(request, (await withGuid(request))[0])),
  ],
  [
    'GET',
    '/schemas/guids/:guid/ids',
    async (request) => {
      const ids = new Set((await withGuid(request)).map(({ id }) => id))
      return [...ids].map((id) => ({ context: '.', id }))
    },
  ],

  [
    'GET',
    '/subjects',
    async ({ registry, query }) => {
      const subjects = isSet(query, 'deletedOnly')
        ? onlyDeleted(await registry.schemas(true)).map(({ subject }) => subject)
        : await registry.subjects(isSet(query, 'deleted'))
      return [...new Set(subjects)].filter((subject) => subject.startsWith(prefixIn(query)))
    },
  ],
  [
    'POST',
    '/subjects/:subject',
    async ({ registry, path: { subject = '' }, query, body }) =>
      versionFields(
        await registry.lookUp(subject, schemaIn(body), isSet(query, 'deleted'), writingIn(query)),
      ),
  ],
  [
    'GET',
    '/subjects/:subject/metadata',
    async (request) => {
      const {
        registry,
        path: { subject = '' },
        query,
      } = request
      const values = query.getAll('value')
      const properties = query.getAll('key').map((key, at) => [key, values[at] ?? ''] as const)
      const isForDeleted = isSet(query, 'deleted')
      const found = await registry.latestWith(subject, new Map(properties), isForDeleted)
      return versionFields(formatted(request, found))
    },
  ],
  [
    'DELETE',
    '/subjects/:subject',
    ({ registry, path: { subject = '' }, query }) =>
      registry.deleteSubject(subject, isSet(query, 'permanent')),
  ],
  [
    'GET',
    '/subjects/:subject/versions',
    async ({ registry, path: { subject = '' }, query }) => {
      const isForDeleted = isSet(query, 'deletedOnly')
      const versions = await registry.versions(subject, isForDeleted || isSet(query, 'deleted'))
      return (isForDeleted ? onlyDeleted(versions) : versions).map(({ version }) => version)
    },
  ],
  [
    'POST',
    '/subjects/:subject/versions',
    async (request) => {
      const {
        registry,
        path: { subject = '' },
        query,
        body,
      } = request
      const stored = await registry.register(subject, newSchemaIn(body), writingIn(query))
      // Clients keep it in place of what they have sent, so a descriptor must remain one.
      const answered = query.has('format') ? formatted(request, stored) : stored
      const { subject: _, id, ...fields } = versionFields(answered)
      // The id comes first, as from Confluent's, for scripts that cut it out.
      return { id, ...fields }
    },
  ],
  [
    'GET',
    '/subjects/:subject/versions/:version',
    async (request) => versionFields(formatted(request, await version(request))),
  ],
  [
    'GET',
    '/subjects/:subject/versions/:version/schema',
    async (request) => rawSchema(formatted(request, await version(request))),
  ],
  [
    'GET',
    '/subjects/:subject/versions/:version/referencedby',
    ({ registry, path: { subject = '', version: name = '' } }) =>
      registry.referringTo(subject, versionNamed(name)),
  ],
  [
    'DELETE',
    '/subjects/:subject/versions/:version',
    ({ registry, path: { subject = '', version: name = '' }, query }) =>
      registry.deleteVersion(subject, versionNamed(name), isSet(query, 'permanent')),
  ],

  ['POST', '/compatibility/subjects/:subject/versions', checkCompatibility],
  ['POST', '/compatibility/subjects/:subject/versions/:version', checkCompatibility],

  // Without a subject, for all subjects.
  ...['', '/:subject'].flatMap((subject): Route<RegistryHandler>[] => [
    ['GET', `/config${subject}`, getSettings],
    ['PUT', `/config${subject}`, putSettings],
    ['DELETE', `/config${subject}`, deleteSettings],
    ['GET', `/mode${subject}`, getMode],
    ['PUT', `/mode${subject}`, putMode],
    ['DELETE', `/mode${subject}`, deleteMode],
  ]),
]

function onlyDeleted(schemas: readonly StoredSchema[]): readonly StoredSchema[] {
  return schemas.filter(({ deleted }) => deleted)
}

async function listSchemas({ registry, query }: RegistryRequest): Promise<unknown> {
  const schemas = await registry.schemas(isSet(query, 'deleted'))
  const chosen = schemas.filter(({ subject }) => subject.startsWith(prefixIn(query)))
  const latestOnly = isSet(query, 'latestOnly')
  return chosen
    .filter(({ subject }, at) => !latestOnly || chosen[at + 1]?.subject !== subject)
    .map(versionFields)
}

function formatted({ registry, query }: RegistryRequest, stored: StoredSchema): StoredSchema {
  return registry.formatted(stored, query.get('format') === 'serialized')
}

async function withId({ registry, path: { id = '' } }: RegistryRequest) {
  if (!/^\d{1,10}$/.test(id)) throw new HttpError(404, 'the id is not a number')
  return registry.withId(Number(id))
}

function withGuid({ registry, path: { guid = '' } }: RegistryRequest) {
  return registry.withGuid(guid.toLowerCase())
}

async function placesOf(request: RegistryRequest): Promise<readonly StoredSchema[]> {
  const places = await withId(request)
  return places.filter(({ deleted }) => !deleted || isSet(request.query, 'deleted'))
}

function version({
  registry,
  path: { subject = '', version: name = '' },
  query,
}: RegistryRequest): Promise<StoredSchema> {
  return registry.version(subject, versionNamed(name), isSet(query, 'deleted'))
}

async function checkCompatibility(request: RegistryRequest): Promise<unknown> {
  const { registry, path, query, body } = request
  const { subject = '', version: name } = path
  const against = name === undefined ? undefined : versionNamed(name)
  const messages = await registry.problemsAfter(subject, schemaIn(body), against)
  const verdict = { is_compatible: messages.length === 0 }
  return isSet(query, 'verbose') ? { ...verdict, messages } : verdict
}

async function getSettings({
  registry,
  path: { subject = ALL },
  query,
}: RegistryRequest): Promise<unknown> {
  const own = await registry.settings(subject)
  const settings =
    own ?? (isSet(query, 'defaultToGlobal') ? await registry.settings(ALL) : undefined)
  if (settings !== undefined) return settings
  const reason = `Subject '${subject}' does not have subject-level compatibility configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_CONFIG, reason)
}

async function putSettings({
  registry,
  path: { subject = ALL },
  body: { compatibility, ...others },
}: RegistryRequest): Promise<unknown> {
  const change = compatibility === undefined ? {} : { compatibilityLevel: compatibility }
  const settings = await registry.changeSettings(subject, { ...others, ...change })
  const { compatibilityLevel, ...rest } = settings
  return { compatibility: compatibilityLevel, ...rest }
}

function deleteSettings({ registry, path: { subject = ALL } }: RegistryRequest): Promise<unknown> {
  return registry.deleteSettings(subject)
}

async function getMode({
  registry,
  path: { subject = ALL },
  query,
}: RegistryRequest): Promise<unknown> {
  const own = await registry.mode(subject)
  const mode = own ?? (isSet(query, 'defaultToGlobal') ? await registry.mode(ALL) : undefined)
  if (mode !== undefined) return { mode }
  const reason = `Subject '${subject}' does not have subject-level mode configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_MODE, reason)
}

async function putMode({
  registry,
  path: { subject = ALL },
  query,
  body,
}: RegistryRequest): Promise<unknown> {
  const mode = oneOf(MODES, body['mode'])
  if (mode === undefined) {
    const reason = `Invalid mode. Valid values are ${MODES.join(', ')}`
    throw new RegistryError(RegistryErrorCode.INVALID_MODE, reason)
  }
  await registry.setMode(subject, mode, isSet(query, 'force'))
  return { mode }
}

async function deleteMode({
  registry,
  path: { subject = ALL },
}: RegistryRequest): Promise<unknown> {
  return { mode: (await registry.setMode(subject, undefined)) ?? null }
}

/** A schema as the whole body of the response. */
export class RawText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

function rawSchema({ schema }: Schema): RawText {
  return new RawText(schema)
}
