import type { HttpRequest } from '../../../env/env.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { clientName } from '../../../http/listener-security.ts'
import { Registry } from '../../../services/registry/registry.ts'
import type { SchemaType } from '../../../services/schemas/formats/format.ts'
import type { RecordDecoder } from '../../../services/schemas/record-decoder.ts'
import {
  RegistryError,
  RegistryErrorCode,
  schemaNotFound,
} from '../../../services/schemas/registry-error.ts'
import type { StoredSchema } from '../../../services/schemas/schema.ts'
import type { SchemaCache, SchemaName } from '../../../services/schemas/schema-cache.ts'
import { type SchemaEncoder, ValueMismatch } from '../../../services/schemas/schema-encoder.ts'
import { SubjectRights } from '../../../services/schemas/subject-rights.ts'
import { qualifySubject } from '../../../services/schemas/subjects.ts'
import { CodedError } from '../errors.ts'
import type { Gateway } from '../gateway.ts'

interface Requester {
  readonly user: EndUser
  readonly request: HttpRequest
}

const { INVALID_SCHEMA, SCHEMA_NOT_FOUND, SUBJECT_NOT_FOUND } = RegistryErrorCode

/**
 * Finds and registers schemas for a user, with the rules, the topic and the ACLs of the Schema
 * Registry, which need not run. Methods reject with `HttpError`, or the errors of the client.
 */
export class Schemas {
  readonly #cache: SchemaCache
  readonly #registry: Registry
  readonly #encoder: SchemaEncoder
  readonly #decoder: RecordDecoder

  constructor({ context: { config, schemas } }: Gateway) {
    this.#cache = schemas.cache
    this.#encoder = schemas.encoder('standard')
    this.#decoder = schemas.decoder({ form: 'standard', isStrict: true })
    this.#registry = new Registry({
      clock: this.#cache.clock,
      workers: schemas,
      log: this.#cache.log,
      stored: this.#cache.stored,
      defaultLevel: config.get('ottla.schema.registry.compatibility.level'),
      isModeMutable: false,
    })
  }

  async find({ user }: Requester, name: SchemaName): Promise<StoredSchema> {
    this.#authorize(user, 'read')
    return this.#cache.find(name, this.#rightsOf(user)).catch(refuse)
  }

  /** Resolves to the version of the subject that has this schema, which is added if need be. */
  async register(
    { user, request }: Requester,
    subject: string,
    schemaType: SchemaType,
    text: string,
  ): Promise<StoredSchema> {
    if (!this.#may(user, 'register')) this.#authorize(user, 'read')
    // The registry would take an empty text for the latest version.
    if (text === '') throw new CodedError(42205, 'the schema is empty')
    const { registration, guard } = this.#registry
    const [name, schema] = [qualifySubject(subject), { schemaType, schema: text, references: [] }]
    const how = { client: clientName(user, request), normalize: false, force: false }
    const rights = this.#rightsOf(user)
    const use = rights.may('WRITE', name) ? 'WRITE' : 'READ'
    await guard.check(rights, use, name, {}).catch(refuse)
    return (
      registration
        .lookUp(name, schema, false, how)
        // What was found may be in a subject of that name in another context.
        .then((found) =>
          rights.may(use, found.subject) ? found : Promise.reject(schemaNotFound()),
        )
        .catch((error: unknown) => {
          const code = error instanceof RegistryError ? error.code : undefined
          if (code !== SUBJECT_NOT_FOUND && code !== SCHEMA_NOT_FOUND) throw error
          this.#authorize(user, 'register')
          rights.require('WRITE', name)
          return registration.register(name, schema, how)
        })
        .catch(refuse)
    )
  }

  /** Encodes JSON texts. `placeOf` names a text by its index, for the error if it does not fit. */
  encode(
    { user, request }: Requester,
    schema: StoredSchema,
    texts: readonly string[],
    placeOf: (index: number) => string,
  ): Promise<Buffer[]> {
    const client = clientName(user, request)
    return this.#encoder.encode(schema, texts, { client }).catch((error: unknown) => {
      if (!(error instanceof ValueMismatch)) return refuse(error)
      const reason = `does not fit the schema ${schema.id}: ${error.message}`
      throw new CodedError(42203, `${placeOf(error.index)} ${reason}`)
    })
  }

  /** Returns a function that resolves to undefined for bytes that no schema decodes. */
  decoderFor({ user, request }: Requester) {
    this.#authorize(user, 'read')
    const client = clientName(user, request)
    const rights = this.#rightsOf(user)
    return (bytes: Buffer, topic: string) =>
      this.#decoder.toJson(bytes, { topic, client, rights }).catch(refuse)
  }

  #may(user: EndUser, action: 'read' | 'register'): boolean {
    return this.#rightsOf(user).maySome(action === 'read' ? 'READ' : 'WRITE')
  }

  #rightsOf(user: EndUser): SubjectRights {
    return new SubjectRights(user, this.#cache.topic)
  }

  #authorize(user: EndUser, action: 'read' | 'register'): void {
    if (this.#may(user, action)) return
    const right = `${action === 'read' ? 'READ' : 'WRITE'} on the topic ${this.#cache.topic}`
    throw new CodedError(40301, `you may not ${action} schemas, which takes ${right}`)
  }
}

/** Rethrows a registry error with the REST Proxy's code. The two use the same codes differently. */
function refuse(error: unknown): never {
  if (!(error instanceof RegistryError)) throw error
  const { code, status, message } = error
  if (status === 429 || status === 503)
    throw new CodedError(status, message, { 'retry-after': '1' })
  if (status === 403) throw new CodedError(code, message)
  if (status === 413) throw new CodedError(status, message)
  throw new CodedError(code === INVALID_SCHEMA ? 42205 : 42207, message)
}
