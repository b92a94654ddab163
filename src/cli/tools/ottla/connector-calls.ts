/** The REST API of Ottla's workers and of Kafka Connect's, as the commands use it. */
import { withoutPasswords } from '../../../base/secrets.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  callGateway,
  type GatewayAccess,
  GatewayRefusal,
} from '../../../embed/contract/gateway-call.ts'
import { NetworkError } from '../../../env/env.ts'
import type { Config } from '../../../services/connect/plugins/definition.ts'
import type {
  ExpandedData,
  StatusData,
  ValidationData,
} from '../../../services/connect/rest/data.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { accessOf, failureOf, findService, unavailableText, type Wanted } from './find-service.ts'

/** Resolves to the JSON of the answer. Rejects with `ToolFailure`. */
export type Send = (method: string, path: string, json?: object) => Promise<unknown>

export type Shown = ExpandedData & { readonly status: StatusData }

/** A worker's answer with a status of 400 or more. */
export class Refused extends ToolFailure {
  readonly status: number

  constructor(status: number, message: string) {
    super(message.replace(/\nYou can also find the above list.*/, '').replaceAll('\n', '\n  '))
    this.status = status
  }
}

export const serviceOption: OptionTable = {
  service: {
    argument: 'URL',
    doc: 'a worker (default: OTTLA_CONNECT_URL, that of the brokers, or localhost:8083)',
  },
  login: {
    argument: 'NAME:PASSWORD',
    doc: 'for the worker (default: OTTLA_CONNECT_LOGIN, or the login for the brokers)',
  },
}

const SERVICE: Wanted = {
  name: 'connect',
  title: 'Connect worker',
  option: 'service',
  ifMissing: [
    'connectors need a worker, and none was found. Either',
    '  start the brokers with one:  ottla serve --with connect, or ottla cluster --with connect',
    '  or run one beside them:      ottla connect',
    '  or name one that runs:       --service HOST:PORT',
  ].join('\n'),
  servesAt: async (url, client) => {
    // No login: this port may be that of any program.
    const root = await callGateway(url, {}, 'GET', '/', undefined).catch((error: unknown) => {
      if (error instanceof NetworkError || error instanceof GatewayRefusal) return {}
      throw error
    })
    const { clusterId } = await client.metadata([])
    return Reflect.get(root ?? {}, 'kafka_cluster_id') === clusterId
  },
}

const TLS_ADVICE = [
  '  whom to trust:         -X security.protocol=SSL -X ssl.truststore.location=FILE',
  '  a client certificate:  also -X ssl.keystore.location=FILE',
].join('\n')

export class ConnectApi {
  readonly #send: Send

  constructor(send: Send) {
    this.#send = send
  }

  async call<Answer>(method: string, path: string, json?: object): Promise<Answer> {
    // The API defines it.
    return (await this.#send(method, path, json)) as Answer
  }

  /** `part` follows the path of the connector. */
  about<Answer>(name: string, method: string, part = '', json?: object): Promise<Answer> {
    // These would lead to another path.
    if (/^\.{0,2}$/.test(name)) throw new UsageError(`"${name}" is not the name of a connector`)
    return this.call(method, `/connectors/${encodeURIComponent(name)}${part}`, json)
  }

  /** By name. Kafka Connect has no `progress`. */
  async all(): Promise<Shown[]> {
    const path = '/connectors?expand=status&expand=progress'
    const entries = Object.values(await this.call<Record<string, ExpandedData>>('GET', path))
    return entries
      .flatMap(({ status, ...more }) =>
        status === undefined ? [] : [{ status: shownStatus(status), ...more }],
      )
      .sort((one, other) => (one.status.name < other.status.name ? -1 : 1))
  }

  /** Undefined if there is no such connector. */
  configOf(name: string): Promise<Config | undefined> {
    return this.about<Config>(name, 'GET', '/config').catch((error: unknown) => {
      if (error instanceof Refused && error.status === 404) return undefined
      throw error
    })
  }

  async problemsOf(config: Config): Promise<{ key: string; message: string }[]> {
    const path = `/connector-plugins/${encodeURIComponent(config['connector.class'] ?? '')}`
    const { configs } = await this.call<ValidationData>('PUT', `${path}/config/validate`, config)
    // Kafka Connect has no value for some keys.
    return configs.flatMap(
      ({ value }) => value?.errors.map((message) => ({ key: value.name, message })) ?? [],
    )
  }
}

/** A trace of Kafka Connect may quote a URL with its password. */
function shownStatus(status: StatusData): StatusData {
  const shown = <Part extends StatusData['connector']>(part: Part) =>
    part.trace ? { ...part, trace: withoutPasswords(part.trace) } : part
  return { ...status, connector: shown(status.connector), tasks: status.tasks.map(shown) }
}

export async function connectApi(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<ConnectApi> {
  const access = { ...accessOf(client), ...loginIn(options, context) }
  const url = await findService(SERVICE, client, options, context)
  return new ConnectApi((method, path, json) =>
    callGateway(url, access, method, path, json).catch((error: unknown) => {
      if (error instanceof NetworkError && error.code === 'ECERT') {
        throw new ToolFailure(`cannot use the worker at ${url}: ${error.message}\n${TLS_ADVICE}`)
      }
      if (!(error instanceof GatewayRefusal)) throw failureOf(error, SERVICE, url)
      if (error.status === 401) {
        throw new ToolFailure(`the worker at ${url} needs a valid login; see --login`)
      }
      if (error.status === 503)
        throw new Refused(503, unavailableText('worker', url, error.message))
      // Accepted, without a body.
      if (error.status === 202) return undefined
      throw new Refused(error.status, error.message.replace('as a gateway', 'as Kafka Connect'))
    }),
  )
}

function loginIn(options: ParsedOptions, { terminal }: ToolContext): GatewayAccess {
  const login = options.one('login') ?? terminal.variables['OTTLA_CONNECT_LOGIN']
  if (!login) return {}
  const colon = login.indexOf(':')
  if (colon < 1) throw new UsageError('a login is NAME:PASSWORD')
  return { user: { username: login.slice(0, colon), password: login.slice(colon + 1) } }
}

export function isSame(one: Config, other: Config): boolean {
  const keys = Object.keys(one)
  return keys.length === Object.keys(other).length && keys.every((key) => one[key] === other[key])
}
