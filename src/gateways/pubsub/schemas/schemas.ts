import { MIB } from '../../../config/keys/row.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { shortenText } from '../checks.ts'
import type { Gateway } from '../gateway.ts'
import { MAX_CHARACTERS, MAX_SCHEMAS, schemaCharacters } from '../limits.ts'
import { timeOf } from '../messages/time.ts'
import type { Draft, Message } from '../messages/types.ts'
import type { Call, Handlers } from '../methods.ts'
import { nameOf, parseName, parseProject } from '../names.ts'
import { keyIn, MAX_PAGE_SIZE, type Paging, pageOf, tokenOf } from '../paging.ts'
import { authorize, authorizeCreation, may, type Right } from '../rights.ts'
import { alreadyExists, invalid, notFound, StatusError, tooMany } from '../status.ts'
import type { StoredSchema } from '../stored.ts'
import type { Validate } from '../topics/publishing.ts'
import { Checker, definitionOf, sourceOf } from './checker.ts'
import { candidatesOf, movedBounds, revisionsFitting, validatorOf } from './validation.ts'

const MAX_REVISIONS = 20
/** A page has at most this many characters, since clients accept 4 MiB by default. */
const PAGE_CHARACTERS = 3 * MIB

/** The SchemaService. For ACLs, a schema counts as a topic with its name. */
export class Schemas {
  readonly validate: Validate
  readonly #gateway: Gateway
  readonly #checker: Checker

  constructor(gateway: Gateway) {
    this.#gateway = gateway
    this.#checker = new Checker(gateway)
    this.validate = validatorOf(gateway.store, this.#checker)
  }

  readonly handlers = {
    CreateSchema: (request, call) => this.#create(request, call),
    CommitSchema: (request, call) => this.#commit(request, call),
    GetSchema: async ({ name: given, view }, { user }) => {
      const { name, revisionId } = await this.#allowed(given, user, 'DESCRIBE')
      return this.#describe(this.#stored(name), revisionId, view !== 'BASIC')
    },
    ListSchemas: async (request, { user }) => {
      const { store } = this.#gateway
      const prefix = `projects/${parseProject(request.parent)}/`
      await store.catchUp()
      const seen = store.schemas
        .all()
        .filter(({ name }) => name.startsWith(prefix))
        .filter(({ name }) => may(user, 'DESCRIBE', 'TOPIC', this.#aclNameOf(name)))
        .map(
          (schema) => [schema.name, this.#describe(schema, '', request.view === 'FULL')] as const,
        )
      return pageOfSchemas(seen, request)
    },
    ListSchemaRevisions: async ({ name, view, pageSize, pageToken }, { user }) => {
      const schema = this.#stored((await this.#allowed(name, user, 'DESCRIBE')).name)
      // The ids of revisions have no order, so a token lists those that are still to come.
      const due = pageToken === '' ? schema.revisionIds : keyIn(pageToken).split(',')
      const ids = schema.revisionIds.filter((id) => due.includes(id)).reverse()
      const revisions = ids.map(
        (id, at) =>
          [String(MAX_REVISIONS + at), this.#describe(schema, id, view === 'FULL')] as const,
      )
      const { schemas } = pageOfSchemas(revisions, { pageSize, pageToken: '' })
      const rest = ids.slice(schemas.length).join()
      return { schemas, nextPageToken: rest && tokenOf(rest) }
    },
    RollbackSchema: async (request, { user }) => {
      const { name, revisionId } = await this.#allowed(request.name, user, 'ALTER_CONFIGS')
      const target = request.revisionId || revisionId
      if (target === '') throw invalid('The revision_id must be set.')
      return this.#add(() => {
        const schema = this.#stored(name)
        return { schema, definition: this.#revision(schema, target).definition }
      })
    },
    DeleteSchemaRevision: (request, { user }) => this.#deleteRevision(request, user),
    DeleteSchema: async (request, { user }) => {
      const { store } = this.#gateway
      const { name } = parseName('schemas', request.name)
      authorize(user, 'DELETE', 'TOPIC', this.#aclNameOf(name))
      await store.write(() => [
        store.schemas.remove(name),
        ...this.#stored(name).revisionIds.map((id) => store.revisions.remove(`${name}@${id}`)),
      ])
      return {}
    },
    ValidateSchema: async ({ parent, schema }, call) => {
      parseProject(parent)
      await this.#checker.checkDefinition(definitionOf(schema), call)
      return {}
    },
    ValidateMessage: async (request, call) => {
      const { parent, encoding, message } = request
      parseProject(parent)
      if (encoding !== 'JSON' && encoding !== 'BINARY') {
        throw invalid('The encoding must be JSON or BINARY.')
      }
      const terms = { encoding, ...(await this.#candidates(request, call)) }
      await revisionsFitting(this.#checker, terms, [message], call)
      return {}
    },
  } satisfies Partial<Handlers>

  async #create({ parent, schemaId, schema: given }: Message<'CreateSchemaRequest'>, call: Call) {
    const { context, store } = this.#gateway
    const name = nameOf(parseProject(parent), 'schemas', schemaId)
    authorizeCreation(call.user, this.#aclNameOf(name))
    const { type, definition } = definitionOf(given)
    await this.#checker.checkDefinition({ type, definition }, call)
    const id = context.env.random.bytes(8).toString('hex')
    return this.#add(() => {
      if (store.schemas.get(name) !== undefined) throw alreadyExists(name)
      if (store.schemas.size >= MAX_SCHEMAS) throw tooMany(`${MAX_SCHEMAS} schemas`)
      return { schema: { name, id, type, revisionIds: [] }, definition }
    })
  }

  /** Adds a revision if it is compatible. The check repeats if another was added meanwhile. */
  async #commit(request: Message<'CommitSchemaRequest'>, call: Call): Promise<Draft<'Schema'>> {
    const { name } = await this.#allowed(request.name, call.user, 'ALTER_CONFIGS')
    const given = definitionOf(request.schema)
    const compared = this.#stored(name)
    if (given.type !== compared.type) throw invalid(`The type of the schema is ${compared.type}.`)
    await this.#checker.checkDefinition(given, call)
    const next = sourceOf(given)
    for (const earlier of candidatesOf(this.#gateway.store, compared, compared.revisionIds)) {
      const conflict = await this.#checker.conflictOf(next, earlier.source, call)
      if (conflict === undefined) continue
      throw invalid(
        `Compatibility checking failed to commit a schema revision for (schema="${name}"). ` +
          `Revision is incompatible with previous revision ${earlier.revisionId}: ${conflict}`,
      )
    }
    try {
      return await this.#add(() => {
        if (this.#stored(name) !== compared) throw new ConcurrentCommit()
        return { schema: compared, definition: given.definition }
      })
    } catch (error) {
      if (error instanceof ConcurrentCommit) return this.#commit(request, call)
      throw error
    }
  }

  /** Stores a new revision. */
  async #add(decide: () => { schema: StoredSchema; definition: string }): Promise<Draft<'Schema'>> {
    const { context, store } = this.#gateway
    return store.change(() => {
      const { schema, definition } = decide()
      const { name, type, revisionIds } = schema
      if (revisionIds.length >= MAX_REVISIONS) throw tooMany(`${MAX_REVISIONS} revisions`)
      if (schemaCharacters(store) + definition.length > MAX_CHARACTERS) {
        throw tooMany(`${MAX_CHARACTERS} characters in all schemas`)
      }
      const revisionId = context.env.random.bytes(4).toString('hex')
      const createdMs = context.env.clock.now()
      return {
        records: [
          store.revisions.put({ name: `${name}@${revisionId}`, definition, createdMs }),
          store.schemas.put({ ...schema, revisionIds: [...revisionIds, revisionId] }),
        ],
        result: { name, type, definition, revisionId, revisionCreateTime: timeOf(createdMs) },
      }
    })
  }

  async #deleteRevision(request: Message<'DeleteSchemaRevisionRequest'>, user: EndUser) {
    const { store } = this.#gateway
    const { name, revisionId: inName } = await this.#allowed(request.name, user, 'DELETE')
    const revisionId = inName || request.revisionId
    if (revisionId === '') throw invalid('The name must end in @ and the id of a revision.')
    return store.change(() => {
      const before = this.#stored(name)
      const revision = this.#revision(before, revisionId)
      const after = { ...before, revisionIds: before.revisionIds.filter((id) => id !== revisionId) }
      if (after.revisionIds.length === 0) {
        const reason = 'The only revision of a schema cannot be deleted. Delete the schema.'
        throw new StatusError('FAILED_PRECONDITION', reason)
      }
      const records = [
        store.schemas.put(after),
        store.revisions.remove(revision.name),
        ...movedBounds(store, before, revisionId),
      ]
      return { records, result: this.#describe(after, '', true) }
    })
  }

  async #candidates({ name: given, schema: adHoc }: Message<'ValidateMessageRequest'>, call: Call) {
    if (given === '') {
      const definition = definitionOf(adHoc)
      await this.#checker.checkDefinition(definition, call)
      const candidates = [{ revisionId: '', source: sourceOf(definition) }]
      return { type: definition.type, candidates }
    }
    const { name, revisionId } = await this.#allowed(given, call.user, 'DESCRIBE')
    const schema = this.#stored(name)
    if (revisionId !== '') this.#revision(schema, revisionId)
    const ids = revisionId === '' ? schema.revisionIds : [revisionId]
    return { type: schema.type, candidates: candidatesOf(this.#gateway.store, schema, ids) }
  }

  /** Takes `NAME` or `NAME@REVISION` apart, checks the right, and reads the store. */
  async #allowed(given: string, user: EndUser, right: Right) {
    const at = given.indexOf('@', given.lastIndexOf('/'))
    const name = at < 0 ? given : given.slice(0, at)
    authorize(user, right, 'TOPIC', this.#aclNameOf(name))
    await this.#gateway.store.catchUp()
    return { name, revisionId: at < 0 ? '' : given.slice(at + 1) }
  }

  #aclNameOf(name: string): string {
    return this.#gateway.names.inAcls('schemas', name)
  }

  #stored(name: string): StoredSchema {
    const schema = this.#gateway.store.schemas.get(name)
    if (schema === undefined) throw notFound(name)
    return schema
  }

  #revision({ name }: StoredSchema, revisionId: string) {
    const revision = this.#gateway.store.revisions.get(`${name}@${revisionId}`)
    if (revision === undefined) throw notFound(`${name}@${shortenText(revisionId)}`)
    return revision
  }

  /** Describes a revision of the schema, or the newest one if `id` is empty. */
  #describe(schema: StoredSchema, id: string, isFull: boolean): Draft<'Schema'> {
    const revisionId = id || (schema.revisionIds.at(-1) ?? '')
    const { name, definition, createdMs } = this.#revision(schema, revisionId)
    return {
      name: id === '' ? schema.name : name,
      type: schema.type,
      definition: isFull ? definition : '',
      revisionId,
      revisionCreateTime: timeOf(createdMs),
    }
  }
}

class ConcurrentCommit extends Error {}

function pageOfSchemas(all: readonly (readonly [string, Draft<'Schema'>])[], paging: Paging) {
  const largest = all.reduce((most, [, each]) => Math.max(most, each.definition?.length ?? 0), 1)
  const maxSize = Math.min(MAX_PAGE_SIZE, Math.floor(PAGE_CHARACTERS / largest))
  const { items, nextPageToken } = pageOf(all, paging, ([key]) => key, maxSize)
  return { schemas: items.map(([, schema]) => schema), nextPageToken }
}
