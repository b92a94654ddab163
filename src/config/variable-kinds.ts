import { isKnownKey } from './broker-config.ts'
import { keyOfVariable } from './variable-names.ts'
import type { Variables } from './variable-reader.ts'

/** What a variable would do to a broker, in an environment that it shares with an application. */
export type VariableKind =
  /** The variable says where a broker listens, keeps its data, or finds other nodes. */
  | 'place'
  /** The variable names a node or its cluster. */
  | 'identity'
  /** The variable configures listeners and who may use them. No client has such a key. */
  | 'access'
  /** A key of TLS or SASL that clients have too. */
  | 'login'
  /** Any other key that the Java client or librdkafka has too. */
  | 'client'
  | 'behaviour'

export interface BrokerVariable {
  readonly name: string
  readonly value: string
  /** The variable's name, spelled as a config key. */
  readonly key: string
  readonly kind: VariableKind
}

/**
 * The kinds of keys and of the container images' other variables; the first match counts.
 * `message.max.bytes` counts as a broker's although librdkafka has it too, since its variable is
 * how brokers are set up for large records.
 */
const KINDS: readonly (readonly [VariableKind, RegExp])[] = [
  ['place', /^((advertised\.)?(port|host\.name)|advertised\.listeners|process\.roles)$/],
  ['place', /^(controller\.quorum\..+|(metadata\.|cordoned\.)?log\.dirs?)$/],
  ['place', /^ottla\.(default\.host|published\.listeners)$/],
  ['identity', /^(node|broker|(kraft\.)?cluster)\.id$/],
  ['access', /^(listeners|listener\..+|(inter\.broker|controller)\.listener\.names?)$/],
  ['access', /^(security\.inter\.broker\.protocol|ssl\.client\.auth|sasl\.enabled\.mechanisms)$/],
  ['access', /^(authorizer\.class\.name|super\.users|allow\.everyone\.if\.no\.acl\.found)$/],
  ['access', /^(client\.(users|passwords)|(inter\.broker|controller)\.(user|password))$/],
  ['login', /^(ssl\.(key|keystore|truststore)\.(filename|credentials)|certificate\.password)$/],
  ['login', /^(opts|tls\.(type|truststore|(.+\.)?client\.auth))$/],
  ['behaviour', /^(create\.topics(\.separator)?|config\.providers(\..+)?)$/],
]
const OF_LOGINS = /^(ssl|sasl|security)\./
const OF_CLIENTS =
  /^(compression\.|metrics?\.|socket\.(?!request)|(request\.timeout|connections\.max\.idle)\.ms$|fetch\.max\.bytes$)/
/** Aliases of two broker keys in Bitnami's image. Clients have `max.message.bytes` too. */
const ALIASES = /^(max\.message|segment)\.bytes$/

/** Returns the variables that could configure a broker, except for those named OTTLA_…. */
export function brokerVariablesIn(variables: Variables): BrokerVariable[] {
  const names = Object.keys(variables).sort()
  const isForBitnami = names.some((name) => name.startsWith('KAFKA_CFG_'))
  return names.flatMap((name) => {
    const value = variables[name]
    if (value === undefined || !/^(KAFKA_|CLUSTER_ID$)/.test(name)) return []
    const whole = keyOfVariable(name.replace(/^KAFKA_(CFG_)?/, ''))
    const key = isKnownKey(whole) ? whole : whole.replace(/\.file$/, '')
    const kind = isForBitnami && ALIASES.test(key) ? 'behaviour' : kindOf(name, key)
    return kind === undefined ? [] : [{ name, value, key, kind }]
  })
}

function kindOf(name: string, key: string): VariableKind | undefined {
  const listed = KINDS.find(([, pattern]) => pattern.test(key))
  if (listed !== undefined) return listed[0]
  if (!isKnownKey(key)) return undefined
  // Only brokers have variables with this prefix.
  const isForBroker = name.startsWith('KAFKA_CFG_')
  if (OF_LOGINS.test(key)) return isForBroker ? 'access' : 'login'
  return OF_CLIENTS.test(key) && !isForBroker ? 'client' : 'behaviour'
}
