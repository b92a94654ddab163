import { EMULATOR_LOGIN } from '../config/event-hubs.ts'
import type { UserPassword } from '../config/users.ts'
import { type ServiceUrls, urlsBy } from './table.ts'

type Variables = Readonly<Record<string, string | undefined>>

/** What clients of the gateways need besides an address. */
export interface ClientFacts {
  /** The login to use, or undefined if the gateways have no users. */
  readonly user?: UserPassword | undefined
  /** The login for the URL of the Schema Registry, if it needs one. */
  readonly registryUser?: UserPassword | undefined
  /** The URL of each node's registry, in a cluster. */
  readonly registryUrls?: readonly string[]
  /** Whether the Event Hubs gateway has TLS. */
  readonly hasTls?: boolean | undefined
  /** The default project of the Pub/Sub gateway. */
  readonly project: string
}

/** With one of these keys, the URL of the registry has no login. */
export const REGISTRY_GUARDS = [
  'ottla.schema.registry.listener',
  'ottla.schema.registry.acls.enable',
] as const

const REGISTRY_LIST = 'SCHEMA_REGISTRY_URLS'

/** If one of these variables is set, the AWS SDKs find credentials without a metadata address. */
const AWS_LOGINS = [
  'AWS_ACCESS_KEY_ID',
  'AWS_PROFILE',
  'AWS_WEB_IDENTITY_TOKEN_FILE',
  'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI',
  'AWS_CONTAINER_CREDENTIALS_FULL_URI',
]

/** Returns the address of each service, in the variable and the form that its clients read. */
export function addressVariables(urls: ServiceUrls): Record<string, string> {
  const { pubsub, eventhubs } = urls
  const bare = { pubsub: pubsub && hostOf(pubsub), eventhubs: eventhubs && hostOf(eventhubs) }
  return urlsBy(({ urlVariable }) => urlVariable, { ...urls, ...bare })
}

/**
 * Returns the addresses, and what the SDKs need besides them to make a first call: a login, a
 * region and a project. Those that `inherited` has a value for are left out.
 */
export function brokerVariables(
  bootstrapServers: string,
  urls: ServiceUrls,
  { user, registryUser, registryUrls = [], project, hasTls }: ClientFacts,
  inherited: Variables,
): Record<string, string> {
  const variables: Record<string, string> = {
    KAFKA_BROKERS: bootstrapServers,
    BOOTSTRAP_SERVERS: bootstrapServers,
    KAFKA_BOOTSTRAP_SERVERS: bootstrapServers,
    ...addressVariables({
      ...urls,
      registry: urls.registry && withLogin(urls.registry, registryUser),
    }),
  }
  if (urls.registry !== undefined && (registryUrls.length > 0 || inherited[REGISTRY_LIST])) {
    const all = registryUrls.length > 0 ? registryUrls : [urls.registry]
    variables[REGISTRY_LIST] = all.map((url) => withLogin(url, registryUser)).join(',')
  }
  // Ottla's own commands would prefer an inherited OTTLA_BROKERS to KAFKA_BROKERS.
  if (inherited['OTTLA_BROKERS'] !== undefined) variables['OTTLA_BROKERS'] = bootstrapServers
  const unlessSet = (names: readonly string[], fallback: string) => {
    const value = names.map((name) => inherited[name]).find(Boolean) ?? fallback
    for (const name of names) if (!inherited[name]) variables[name] = value
  }
  if (urls.kinesis !== undefined) {
    // Set a default region, unless an AWS profile brings its own.
    if (!inherited['AWS_PROFILE']) unlessSet(['AWS_REGION', 'AWS_DEFAULT_REGION'], 'us-east-1')
    if (!AWS_LOGINS.some((name) => inherited[name])) {
      variables['AWS_ACCESS_KEY_ID'] = user?.username ?? 'test'
      variables['AWS_SECRET_ACCESS_KEY'] = user?.password ?? 'test'
    }
  }
  if (urls.pubsub !== undefined) unlessSet(['GOOGLE_CLOUD_PROJECT', 'PUBSUB_PROJECT_ID'], project)
  if (urls.eventhubs !== undefined) {
    variables['EVENTHUB_CONNECTION_STRING'] = connectionString(urls.eventhubs, { user, hasTls })
  }
  return variables
}

/** Builds an Event Hubs connection string. `UseDevelopmentEmulator` turns TLS off in the SDKs. */
export function connectionString(
  url: string,
  { user = EMULATOR_LOGIN, hasTls }: Partial<ClientFacts> = {},
): string {
  const key = `SharedAccessKeyName=${user.username};SharedAccessKey=${user.password}`
  return `Endpoint=${url}/;${key};${hasTls ? '' : 'UseDevelopmentEmulator=true;'}`
}

/** Returns the URL with `USER:PASSWORD@`, from which most HTTP clients take their login. */
export function withLogin(url: string, user: UserPassword | undefined): string {
  if (user === undefined) return url
  const login = [user.username, user.password].map(encodeURIComponent).join(':')
  return url.replace('://', `://${login}@`)
}

/** Returns the `host:port` of a URL. */
export function hostOf(url: string): string {
  return url.replace(/^\w+:\/\//, '')
}
