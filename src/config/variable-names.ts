import { isBrokerKey } from './keys.ts'
import { isHarmlessConfluentKey } from './settings.ts'

/** Spells the name of a variable, without its prefix, as a key. */
export function keyOfVariable(name: string): string {
  const key = name
    .replace(/___|__|_/g, (run) => (run.length === 3 ? '-' : run.length === 2 ? '\u0000' : '.'))
    .replaceAll('\u0000', '_')
    .toLowerCase()
  if (!key.startsWith('listener.name.')) return key
  // SCRAM-SHA-256 and SASL_SSL are usually written with single underscores, which Bitnami's image
  // understands. But in `listener.name.sasl.ssl.keystore.location`, the listener is called SASL.
  const dashed = key.replace(/\.scram\.sha\.(256|512)\./, '.scram-sha-$1.')
  const joined = dashed.replace(
    /^listener\.name\.sasl\.(ssl|plaintext)\./,
    'listener.name.sasl_$1.',
  )
  return isBrokerKey(key.replace('listener.name.sasl.', '')) ? key : joined
}

/** Variables of Kafka's container images and scripts that have no effect on this broker. */
export interface UnusedVariables {
  /** The variables that could matter for security or data. */
  readonly withoutEffect: readonly string[]
  /** The variables for the JVM, the start scripts and other products. */
  readonly moot: readonly string[]
}

/** Classifies an unused variable: worth a warning (`withoutEffect`), a note (`moot`) or nothing. */
export function weightOf(name: string): keyof UnusedVariables | undefined {
  if (COMMANDS.test(name)) return 'withoutEffect'
  if (OF_SCRIPTS.test(name)) return 'moot'
  const rest = /^KAFKA_(?:CFG_)?(.+)$/.exec(name)?.[1]
  if (rest === undefined) return undefined
  if (MOOT.test(rest) || isHarmlessConfluentKey(keyOfVariable(rest))) return 'moot'
  return OF_OTHERS.test(rest) ? undefined : 'withoutEffect'
}

/** Variables that hold shell commands. The image removes each one that it has run. */
const COMMANDS = /^((HOSTNAME|PORT|RACK|BROKER_ID)_COMMAND|CUSTOM_INIT_SCRIPT)$/
const OF_SCRIPTS = /^(ALLOW_PLAINTEXT_LISTENER|BITNAMI_DEBUG|JMX_PORT|LOG4J_.+)$/
/**
 * Matches variables that are not meant for a broker: addresses for clients, and the variables that
 * Kubernetes sets for every service whose name begins with kafka.
 */
const OF_OTHERS =
  /^(HOME|BROKERS?|BOOTSTRAP_SERVERS?|URL)$|(^|._)(SERVICE_(HOST|PORT)|PORT($|_\d+_.))/
const MOOT = new RegExp(
  `^(${[
    ...[
      'VERSION',
      '(BASE|VOLUME|CONF|MOUNTED_CONF|CERTS)_DIR',
      'CONF_FILE',
      'DAEMON_(USER|GROUP)',
      'DEBUG',
    ],
    ...['((HEAP|JVM_PERFORMANCE|GC_LOG)_)?OPTS', '(JMX|LOG4J|TOOLS_LOG4J|REST)_.+'],
    ...['ENABLE_KRAFT', 'KRAFT_VERSION', 'SKIP_KRAFT_STORAGE_INIT', 'ZOOKEEPER_(?!CONNECT$).+'],
  ].join('|')})$`,
)
