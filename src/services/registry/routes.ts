import type { JsonObject } from '../../base/json/json.ts'
import { HttpError } from '../../http/http-error.ts'
import type { PathParameters, Route } from '../../http/router.ts'
import { hasRuleOfType } from '../schemas/contract.ts'
import { SCHEMA_TYPES } from '../schemas/formats/format.ts'
import { notSupported, RegistryError, RegistryErrorCode } from '../schemas/registry-error.ts'
import { isDescriptor, type Schema, type StoredSchema } from '../schemas/schema.ts'
import { oneOf } from '../schemas/schema-records.ts'
import { MODES } from '../schemas/settings.ts'
import type { SubjectRights } from '../schemas/subject-rights.ts'
import { ANY_CONTEXT, contextName, contextOf, nameOf, qualifySubject } from '../schemas/subjects.ts'
import {
  isSet,
  newSchemaIn,
  pageOf,
  schemaIn,
  textFields,
  versionFields,
  versionNamed,
} from './http-fields.ts'
import type { Registry } from './registry.ts'
import type { WorkOptions } from './schema-work.ts'

export interface RegistryInfo {
  readonly clusterId: () => Promise<string>
  readonly version: string
  /** The topic that stores the schemas. Its ACLs decide who may read and change them. */
  readonly topic: string
}

interface RegistryRequest {
  readonly registry: Registry
  readonly info: RegistryInfo
  readonly path: PathParameters
  /** The context that the path begins with, or the default one. */
  readonly context: string
  /** The subject in the path with its context, or only the context if the path has no subject. */
  readonly subject: string
  readonly query: URLSearchParams
  readonly body: JsonObject
  /** A name for the caller, by which jobs are queued and limited per client. */
  readonly client: string
  readonly rights: SubjectRights
}

/** Returns what is sent as JSON, or undefined for no content. */
export type RegistryHandler = (request: RegistryRequest) => unknown

/** Marks a schema's text that is sent as the response body itself, not as a JSON string. */
export class RawText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** These routes are also served below `/contexts/:context`. */
const inContext: readonly Route<RegistryHandler>[] = [
  [
    'GET',
    '/v1/metadata/id',
    async ({ info }) => ({
      scope: {
        path: [],
        clusters: {
          'kafka-cluster': await info.clusterId(),
          'schema-registry-cluster': 'schema-registry',
        },
      },
    }),
  ],
  ['GET', '/v1/metadata/version', ({ info }) => ({ version: info.version, commitId: '' })],

  ['GET', '/schemas/types', () => SCHEMA_TYPES],
  ['GET', '/schemas', listSchemas],
  [
    'GET',
    '/schemas/ids/:id',
    async (request) => {
      const stored = await withId(request)
      const isAsked = isSet(request.query, 'fetchMaxId')
      const maxId = isAsked ? request.registry.catalog.highestId(stored) : undefined
      return { ...textFields(stored), maxId }
    },
  ],
  [
    'GET',
    '/schemas/ids/:id/schema',
    async (request) => new RawText((await withId(request)).schema),
  ],
  [
    'GET',
    '/schemas/ids/:id/subjects',
    async (request) => {
      const subjects = new Set((await placesOf(request)).map(({ subject }) => subject))
      return pageOf([...subjects], request.query)
    },
  ],
  [
    'GET',
    '/schemas/ids/:id/versions',
    async (request) => {
      const places = pageOf(await placesOf(request), request.query)
      return places.map(({ subject, version }) => ({ subject, version }))
    },
  ],
  [
    'GET',
    '/schemas/guids/:guid',
    async (request) => {
      const stored = await request.registry.catalog.withGuid(guidIn(request))
      if (!request.rights.may('READ', stored.subject)) await placesOfGuid(request)
      return textFields(await formatted(request, stored))
    },
  ],
  [
    'GET',
    '/schemas/guids/:guid/ids',
    async (request) => {
      const places = await placesOfGuid(request)
      const ids = places.map(({ subject, id }) => ({
        context: contextName(contextOf(subject)),
        id,
      }))
      return [...new Map(ids.map((each) => [`${each.id}${each.context}`, each])).values()]
    },
  ],

  ['GET', '/subjects', listSubjects],
  [
    'POST',
    '/subjects/:subject',
    async (request) => {
      const { registry, subject, query, body } = request
      const [given, withDeleted] = [schemaIn(body), isSet(query, 'deleted')]
      const found = await registry.registration.lookUp(
        subject,
        given,
        withDeleted,
        workOptions(request),
      )
      request.rights.require('READ', found.subject)
      return versionFields(await inRequestedForm(request, given, found))
    },
  ],
  [
    'GET',
    '/subjects/:subject/metadata',
    async (request) => {
      const { registry, subject, query } = request
      const values = query.getAll('value')
      const properties = new Map(query.getAll('key').map((key, at) => [key, values[at] ?? '']))
      const found = await registry.catalog.latestWith(subject, properties, isSet(query, 'deleted'))
      return versionFields(await formatted(request, found))
    },
  ],
  [
    'DELETE',
    '/subjects/:subject',
    ({ registry, subject, query }) =>
      registry.deletion.deleteSubject(subject, isSet(query, 'permanent')),
  ],
  ['GET', '/subjects/:subject/versions', listVersions],
  ['POST', '/subjects/:subject/versions', register],
  [
    'GET',
    '/subjects/:subject/versions/:version',
    async (request) => versionFields(await version(request)),
  ],
  [
    'GET',
    '/subjects/:subject/versions/:version/schema',
    async (request) => new RawText((await version(request)).schema),
  ],
  [
    'GET',
    '/subjects/:subject/versions/:version/referencedby',
    async ({ registry: { catalog }, subject, path: { version: name = '' }, query }) =>
      pageOf(
        await catalog.referringTo(subject, versionNamed(name), isSet(query, 'deleted')),
        query,
      ),
  ],
  [
    'POST',
    '/subjects/:subject/versions/:version/tags',
    () => Promise.reject(notSupported('Changing the tags inside a schema')),
  ],
  [
    'DELETE',
    '/subjects/:subject/versions/:version',
    ({ registry, subject, path: { version: name = '' }, query }) =>
      registry.deletion.deleteVersion(subject, versionNamed(name), isSet(query, 'permanent')),
  ],

  ['POST', '/compatibility/subjects/:subject/versions', checkCompatibility],
  ['POST', '/compatibility/subjects/:subject/versions/:version', checkCompatibility],

  // Without a subject, these apply to the context.
  ...['', '/:subject'].flatMap((subject): Route<RegistryHandler>[] => [
    ['GET', `/config${subject}`, getSettings],
    ['PUT', `/config${subject}`, putSettings],
    ['DELETE', `/config${subject}`, deleteSettings],
    ['GET', `/mode${subject}`, getMode],
    ['PUT', `/mode${subject}`, putMode],
    ['DELETE', `/mode${subject}`, deleteMode],
  ]),
]

/** The routes have the paths and fields of Confluent's Schema Registry. */
export const routes: readonly Route<RegistryHandler>[] = [
  ['GET', '/', () => ({})],
  ['POST', '/', () => ({})],
  ['GET', '/contexts', listContexts],
  [
    'DELETE',
    '/contexts/:context',
    ({ registry, context }) => registry.deletion.deleteContext(context),
  ],
  ...inContext,
  ...inContext.map(
    ([method, path, handle]) => [method, `/contexts/:context${path}`, handle] as const,
  ),
]

async function listContexts({ registry, query, rights }: RegistryRequest): Promise<unknown> {
  const subjects = await registry.catalog.subjects(ANY_CONTEXT, 'any')
  const own = new Set(subjects.filter((each) => rights.may('READ', each)).map(contextOf))
  const names = (await registry.catalog.contexts())
    .filter((each) => own.has(each) || rights.may('READ', each))
    .map(contextName)
  const chosen = names.filter((name) => name.startsWith(query.get('contextPrefix') ?? ''))
  return pageOf(chosen, query)
}

async function listSubjects(request: RegistryRequest): Promise<unknown> {
  const { registry, path, context, query, rights } = request
  const prefix = query.get('subjectPrefix') ?? ('context' in path ? '' : ANY_CONTEXT)
  const others = isSet(query, 'deleted') ? 'any' : 'visible'
  const kind = isSet(query, 'deletedOnly') ? 'deleted' : others
  const subjects = await registry.catalog.subjects(qualifySubject(prefix, context), kind)
  const chosen = subjects.filter((each) => rights.may('READ', each))
  return pageOf(chosen, query)
}

async function listVersions({ registry, subject, query }: RegistryRequest): Promise<unknown> {
  const isSigned = isSet(query, 'deletedAsNegative')
  const isForDeleted = isSet(query, 'deletedOnly') && !isSigned
  const withDeleted = isSigned || isForDeleted || isSet(query, 'deleted')
  const versions = await registry.catalog.versions(subject, withDeleted)
  const chosen = isForDeleted ? versions.filter(({ deleted }) => deleted) : versions
  return pageOf(chosen, query).map((each) => (isSigned && each.deleted ? -1 : 1) * each.version)
}

async function listSchemas({
  registry,
  context,
  query,
  rights,
}: RegistryRequest): Promise<unknown> {
  const schemas = await registry.catalog.schemas({
    prefix: qualifySubject(query.get('subjectPrefix') ?? '', context),
    withDeleted: isSet(query, 'deleted'),
    latestOnly: isSet(query, 'latestOnly'),
    withAliases: isSet(query, 'aliases'),
  })
  const mayRead = (subject: string) => rights.may('READ', subject)
  const ruleType = query.get('ruleType')
  const chosen = schemas.filter(
    ({ stored }) => mayRead(stored.subject) && (!ruleType || hasRuleOfType(stored, ruleType)),
  )
  return pageOf(chosen, query).map(({ stored, aliases }) => ({
    ...versionFields(stored),
    aliases: aliases?.filter(mayRead),
  }))
}

async function register(request: RegistryRequest): Promise<unknown> {
  const { registry, subject, query, body } = request
  const given = newSchemaIn(body)
  // An unknown format must be refused before anything is stored.
  mustHaveFormat(query, given)
  const how = { ...workOptions(request), force: isSet(query, 'force') }
  const stored = await registry.registration.register(subject, given, how)
  const { subject: _, id, ...fields } = versionFields(await inRequestedForm(request, given, stored))
  // The id comes first, as in Confluent's response, for scripts that extract it by position.
  return { id, ...fields }
}

function workOptions({ client, query }: RegistryRequest): WorkOptions {
  return { client, normalize: isSet(query, 'normalize') }
}

/** Echoes a Protobuf descriptor as sent, since clients replace their schema with the response. */
async function inRequestedForm(request: RegistryRequest, given: Schema, stored: StoredSchema) {
  const format = request.query.get('format') ?? 'serialized'
  const isEchoed = format === 'serialized' && given.schema !== '' && isDescriptor(given)
  return isEchoed ? { ...stored, schema: given.schema } : formatted(request, stored)
}

function formatted({ registry, query, client }: RegistryRequest, stored: StoredSchema) {
  mustHaveFormat(query, stored)
  const isQualified = query.get('referenceFormat') === 'qualified'
  const shown = isQualified ? registry.catalog.withQualifiedReferences(stored) : stored
  return registry.work.formatted(shown, query.get('format') === 'serialized', client)
}

/** As in Confluent's registry, a format that is meant for another type of schema is ignored. */
function mustHaveFormat(query: URLSearchParams, { schemaType, references }: Schema): void {
  const format = query.get('format') ?? ''
  const isKnown =
    ['', 'default', 'serialized'].includes(format) ||
    (format === 'resolved' && (schemaType !== 'AVRO' || references.length === 0)) ||
    (format === 'ignore_extensions' && schemaType !== 'PROTOBUF')
  if (!isKnown) throw notSupported(`The query parameter format=${format} for this schema`)
}

/** Returns the schema id in the path, and the subject or context in which to look it up. */
function idIn({ path: { id = '' }, context, query }: RegistryRequest): [number, string] {
  if (!/^\d{1,10}$/.test(id)) throw new HttpError(404, 'the id is not a number')
  return [Number(id), qualifySubject(query.get('subject') ?? '', context)]
}

function guidIn({ path: { guid = '' } }: RegistryRequest): string {
  return guid.toLowerCase()
}

async function withId(request: RegistryRequest): Promise<StoredSchema> {
  const stored = await request.registry.catalog.withId(...idIn(request))
  if (!request.rights.may('READ', stored.subject)) await placesOf(request)
  return formatted(request, stored)
}

/** Keeps the versions of one schema that the user may read. Throws if there is none. */
function readable({ rights }: RegistryRequest, places: readonly StoredSchema[]) {
  rights.requireOne(places)
  return rights.readable(places)
}

async function placesOfGuid(request: RegistryRequest): Promise<readonly StoredSchema[]> {
  return readable(request, await request.registry.catalog.placesOfGuid(guidIn(request)))
}

async function placesOf(request: RegistryRequest): Promise<readonly StoredSchema[]> {
  const places = readable(request, await request.registry.catalog.placesOf(...idIn(request)))
  return isSet(request.query, 'deleted') ? places : places.filter(({ deleted }) => !deleted)
}

async function version(request: RegistryRequest): Promise<StoredSchema> {
  const { registry, subject, path, query } = request
  const name = versionNamed(path['version'] ?? '')
  const found = await registry.catalog.version(subject, name, isSet(query, 'deleted'))
  // It may be in a subject of that name in another context.
  request.rights.require('READ', found.subject)
  return formatted(request, found)
}

async function checkCompatibility(request: RegistryRequest): Promise<unknown> {
  const { registry, subject, path, query, body } = request
  const against = path['version'] === undefined ? undefined : versionNamed(path['version'])
  const given = schemaIn(body)
  const messages = await registry.registration.problemsAfter(
    subject,
    given,
    against,
    workOptions(request),
  )
  const verdict = { is_compatible: messages.length === 0 }
  return isSet(query, 'verbose') ? { ...verdict, messages } : verdict
}

/** Returns the subject or context that the path names. A context may lack its last colon. */
function scopeIn({ subject }: RegistryRequest): string {
  return nameOf(subject) === '' ? qualifySubject(contextOf(subject)) : subject
}

async function getSettings(request: RegistryRequest): Promise<unknown> {
  const { registry, subject, query } = request
  const mayInherit = isSet(query, 'defaultToGlobal')
  const settings = await registry.configuration.settings(scopeIn(request), mayInherit)
  if (settings !== undefined) return settings
  const reason = `Subject '${subject}' does not have subject-level compatibility configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_CONFIG, reason)
}

async function putSettings(request: RegistryRequest): Promise<unknown> {
  const { compatibility, ...others } = request.body
  const level = compatibility === undefined ? {} : { compatibilityLevel: compatibility }
  const change = { ...others, ...level }
  const settings = await request.registry.configuration.changeSettings(scopeIn(request), change)
  const { compatibilityLevel, ...rest } = settings
  return { compatibility: compatibilityLevel, ...rest }
}

function deleteSettings(request: RegistryRequest): Promise<unknown> {
  return request.registry.configuration.deleteSettings(scopeIn(request))
}

async function getMode(request: RegistryRequest): Promise<unknown> {
  const { registry, subject, query } = request
  const mode = await registry.configuration.mode(scopeIn(request), isSet(query, 'defaultToGlobal'))
  if (mode !== undefined) return { mode }
  const reason = `Subject '${subject}' does not have subject-level mode configured`
  throw new RegistryError(RegistryErrorCode.SUBJECT_HAS_NO_MODE, reason)
}

async function putMode(request: RegistryRequest): Promise<unknown> {
  const { registry, query, body } = request
  const mode = oneOf(MODES, body['mode'])
  if (mode === undefined) {
    const reason = `Invalid mode ${JSON.stringify(body['mode'] ?? null)}. Valid values are ${MODES.join(', ')}`
    throw new RegistryError(RegistryErrorCode.INVALID_MODE, reason)
  }
  await registry.configuration.setMode(scopeIn(request), mode, isSet(query, 'force'))
  return { mode }
}

async function deleteMode(request: RegistryRequest): Promise<unknown> {
  const { registry, query } = request
  const mode = await registry.configuration.deleteMode(scopeIn(request), isSet(query, 'recursive'))
  return { mode: mode ?? null }
}
