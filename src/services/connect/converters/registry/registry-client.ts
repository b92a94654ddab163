import { unescape as percentDecoded } from 'node:querystring'
import { escapeControls } from '../../../../base/escape-controls.ts'
import { withoutBrackets } from '../../../../base/host-port.ts'
import { isObject, type JsonObject, parsedJson } from '../../../../base/json/json.ts'
import { NetworkError } from '../../../../env/env.ts'
import type { ReferencedSchema } from '../../../schemas/formats/format.ts'
import {
  askRegistry,
  baseOf,
  basicLogin,
  type RegistryServer,
} from '../../../schemas/registry-request.ts'
import { ConnectError, DataError, RetriableError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import type { ConverterContext } from '../../plugins/task.ts'
import { IdWatch, type Loss, type RegisteredSchema } from './id-watch.ts'
import { registryUrls } from './urls.ts'

export type { RegisteredSchema }

const MAX_ANSWER_BYTES = 32 * 1024 * 1024
const MAX_REFERENCES = 1_000

/** Confluent's API, as far as converters need it. An outage is always a `RetriableError`. */
export class RegistryClient {
  /** `key.converter` or `value.converter`, for messages. */
  readonly setting: string
  #servers: readonly RegistryServer[]
  readonly #watch: IdWatch | undefined
  readonly #listeners: ((id: number, loss: Loss) => void)[] = []

  private constructor(
    setting: string,
    servers: readonly RegistryServer[],
    { signal, logger, clock }: ConverterContext,
  ) {
    this.setting = setting
    this.#servers = servers
    const told = new Set<Loss>()
    this.#watch =
      clock &&
      new IdWatch(clock, signal, (id, loss) => {
        for (const listener of this.#listeners) listener(id, loss)
        if (told.has(loss)) return
        told.add(loss)
        const registry = `the schema registry of ${setting}`
        if (loss === 'missing') {
          const text = `${registry} lacks the id ${id}. This task still has the schema, but the next one will not. Import it again with that id.`
          logger.warn({}, text)
        } else {
          const text = `${registry} no longer has the schema that had the id ${id}, as after a restore. Records with the ids that it has lost may be read with a wrong schema, or not at all.`
          logger.warn({ kind: 'wrong-values' }, text)
        }
      })
  }

  static async open(
    config: Config,
    setting: string,
    context: ConverterContext,
  ): Promise<RegistryClient> {
    const urls = registryUrls(config)
    if (urls === undefined) throw new ConnectError(`${setting}.schema.registry.url is no URL`)
    const servers = urls.map(async (url) => {
      const host = withoutBrackets(url.hostname)
      const http = await context.http.client({
        trusted: config['schema.registry.ssl.truststore.certificates'],
        refuseAddress: (address) => context.refuseAddress(host, address),
      })
      context.signal.addEventListener('abort', () => http.close(), { once: true })
      return { http, base: baseOf(url), headers: login(url, config), maxBytes: MAX_ANSWER_BYTES }
    })
    return new RegistryClient(setting, await Promise.all(servers), context)
  }

  /** Calls `listener` when the registry has lost an id that this client has returned. */
  onLoss(listener: (id: number, loss: Loss) => void): void {
    this.#listeners.push(listener)
  }

  /** The subject tells a registry with contexts where to look. */
  async byId(id: number, subject: string): Promise<RegisteredSchema> {
    const found = await this.#withId(id, subject)
    if (found !== undefined) {
      const schema = await this.#withReferences(id, found)
      this.#watch?.use(id, id, () => this.#lookUp(id, subject, schema.references), schema)
      return schema
    }
    throw new DataError(
      `the registry has no schema ${id}. ${this.setting}.schema.registry.url must name the registry that the producer used.`,
    )
  }

  async latest(subject: string): Promise<RegisteredSchema | undefined> {
    const found = await this.#ask(`${subjectPath(subject)}/versions/latest`)
    if (found !== undefined) this.#use(this.#idIn(found), subject)
    return found && this.#withReferences(this.#idIn(found), found)
  }

  /** Resolves to the id, or to undefined if the schema is not there and shall not be registered. */
  async idOf(
    subject: string,
    schema: string,
    { registers, normalizes }: { registers: boolean; normalizes: boolean },
    schemaType?: string,
  ): Promise<number | undefined> {
    const path = `${subjectPath(subject)}${registers ? '/versions' : ''}?normalize=${normalizes}`
    const found = await this.#ask(path, { schema, ...(schemaType && { schemaType }) })
    if (found !== undefined) this.#use(this.#idIn(found), subject)
    return found && this.#idIn(found)
  }

  async #withId(id: number, subject: string): Promise<JsonObject | undefined> {
    const path = `/schemas/ids/${id}`
    return (await this.#ask(`${path}?subject=${encodeURIComponent(subject)}`)) ?? this.#ask(path)
  }

  #use(id: number, subject: string): void {
    this.#watch?.use(subject, id, () => this.#lookUp(id, subject, []))
  }

  /** Asks for the schema alone, and takes its references as given. */
  async #lookUp(id: number, subject: string, references: readonly ReferencedSchema[]) {
    const found = await this.#withId(id, subject)
    return found && this.#schemaIn(id, found, references)
  }

  async #withReferences(id: number, found: JsonObject): Promise<RegisteredSchema> {
    const references: ReferencedSchema[] = []
    const names = new Set<string>()
    const visit = async ({ references: list }: JsonObject): Promise<void> => {
      for (const { name, subject, version } of Array.isArray(list) ? list.filter(isObject) : []) {
        if (names.has(String(name))) continue
        if (names.add(String(name)).size > MAX_REFERENCES) {
          throw new DataError(`the schema ${id} refers to more than ${MAX_REFERENCES} others`)
        }
        const path = `${subjectPath(String(subject))}/versions/${Number(version)}?deleted=true`
        const other = await this.#ask(path)
        if (other === undefined) {
          throw new DataError(`the registry lacks ${JSON.stringify(name)} of the schema ${id}`)
        }
        await visit(other)
        references.push({ name: String(name), schema: this.#textIn(other) })
      }
    }
    await visit(found)
    return this.#schemaIn(id, found, references)
  }

  #schemaIn(id: number, found: JsonObject, references: readonly ReferencedSchema[]) {
    const schemaType = String(found['schemaType'] ?? 'AVRO')
    return { id, schemaType, schema: this.#textIn(found), references }
  }

  #idIn({ id }: JsonObject): number {
    if (typeof id === 'number') return id
    throw this.#noRegistry('an answer without an id')
  }

  #textIn({ schema }: JsonObject): string {
    if (typeof schema === 'string') return schema
    throw this.#noRegistry('an answer without a schema')
  }

  /** Resolves to undefined for what the registry does not have. */
  async #ask(path: string, body?: JsonObject): Promise<JsonObject | undefined> {
    let failure: unknown
    for (const server of this.#servers) {
      try {
        const answer = await this.#askOne(server, path, body)
        this.#servers = [server, ...this.#servers.filter((other) => other !== server)]
        return answer
      } catch (error) {
        if (!(error instanceof RetriableError)) throw error
        failure = error
      }
    }
    throw failure
  }

  async #askOne(server: RegistryServer, path: string, body: JsonObject | undefined) {
    const { base } = server
    const request = askRegistry(server, body === undefined ? 'GET' : 'POST', path, body)
    const { status, body: bytes } = await request.catch((error: unknown) => {
      if (!(error instanceof NetworkError)) throw error
      const message = `cannot reach the schema registry at ${base}: ${error.message}`
      if (error.code === 'ECERT') {
        throw new ConnectError(
          `${message}. For a CA of your own, set ${this.setting}.schema.registry.ssl.truststore.certificates.`,
        )
      }
      const isPermanent = error.code === 'EACCES' || error.code === 'ETLS'
      throw isPermanent ? new ConnectError(message) : new RetriableError(message)
    })
    if (bytes === undefined || status >= 500 || status === 408 || status === 429) {
      const how = bytes === undefined ? 'incompletely' : `with the status ${status}`
      throw new RetriableError(`the schema registry at ${base} answers ${how}`)
    }
    if (status === 401 || status === 403) {
      throw new ConnectError(
        `the schema registry at ${base} denies access (status ${status}). Set ${this.setting}.basic.auth.user.info to USER:PASSWORD of a user who may use the subject.`,
      )
    }
    const answer = parsedJson(bytes.toString())
    if (!isObject(answer)) throw this.#noRegistry(`the status ${status} without JSON`)
    if (status === 200) return answer
    const { error_code: code, message } = answer
    if (status === 404 && Number(code) > 40400) return undefined
    if (status === 404 || typeof message !== 'string') {
      throw this.#noRegistry(`the status ${status}`)
    }
    const advice =
      status === 409 ? " Change the subject's compatibility, or use another topic." : ''
    const subject = percentDecoded(/^\/subjects\/([^/?]*)/.exec(path)?.[1] ?? 'the request')
    const cause = escapeControls(message.slice(0, 2_000))
    throw new ConnectError(`the schema registry at ${base} refuses ${subject}: ${cause}${advice}`)
  }

  #noRegistry(answer: string): ConnectError {
    return new ConnectError(
      `${this.setting}.schema.registry.url does not lead to a schema registry: it gives ${answer}`,
    )
  }
}

function subjectPath(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}`
}

function login(url: URL, config: Config): { authorization?: string } {
  const token = config['bearer.auth.token']
  if (token) return { authorization: `Bearer ${token}` }
  const inUrl = url.username && percentDecoded(`${url.username}:${url.password}`)
  const user =
    config['basic.auth.user.info'] || config['schema.registry.basic.auth.user.info'] || inUrl
  return basicLogin(user || undefined)
}
