/** The keys that ask for protection. Each is obeyed or refused, and never ignored. */

/** A key that Ottla obeys. It is refused only where it is misspelt or misplaced. */
interface Obeyed {
  /** Whether a value asks for protection. Default: any value does. */
  readonly asks?: (value: string) => boolean
  /** Whether a listener may have a value of its own, or even each of its mechanisms. */
  readonly per?: 'listener' | 'mechanism'
}

/** A key that Ottla cannot obey. */
interface Unobeyed {
  /** Matches the values that ask only for what Ottla does. */
  readonly stock?: RegExp
  /** The reason for the refusal of any other value. */
  readonly lost: string
}

export type Protection = Partial<Obeyed & Unobeyed>

const isTrue = (value: string) => /^true$/i.test(value)
const isSecured = (value: string) => /SSL|SASL/i.test(value)
const needsJava = (effect: string) => `names Java code, which cannot be loaded: ${effect}`
const OLD_QUOTA = {
  stock: /^9223372036854775807$/,
  lost: 'would limit nobody, since default quotas are set with ottla quota',
}

/** The keys of TLS that Java's brokers and clients share. */
const OF_JAVAS_TLS: Readonly<Record<string, Unobeyed>> = {
  'ssl.engine.factory.class': {
    stock: /^org\.apache\.kafka\.common\.security\.ssl\.DefaultSslEngineFactory$/,
    lost: needsJava('its rules for TLS would not hold'),
  },
  'ssl.provider': { stock: /^SunJSSE$/i, lost: needsJava('its rules for TLS would not hold') },
  'security.providers': { lost: needsJava('its rules for TLS would not hold') },
  'ssl.trustmanager.algorithm': {
    stock: /^(Sun|Ibm)?(PKIX|X\.?509)$/i,
    lost: needsJava('certificates that it refuses would be accepted'),
  },
}

const UNOBEYED: Readonly<Record<string, Unobeyed>> = {
  ...OF_JAVAS_TLS,
  'principal.builder.class': {
    // Strimzi's class gives the same names as Kafka's.
    stock:
      /^(org\.apache\.kafka\.common\.security\.\w+\.Default(Kafka)?|io\.strimzi\.kafka\.oauth\.server\.OAuthKafka)PrincipalBuilder$/,
    lost: needsJava('users would have other names than their ACLs expect'),
  },
  'sasl.server.callback.handler.class': {
    stock: /^org\.apache\.kafka\.common\.security\./,
    lost: needsJava('logins that it refuses would be accepted'),
  },
  'sasl.oauthbearer.jwt.validator.class': {
    stock: /^org\.apache\.kafka\.common\.security\.oauthbearer\.(Default|Broker)JwtValidator$/,
    lost: needsJava('tokens that it refuses would be accepted'),
  },
  'create.topic.policy.class.name': { lost: needsJava('topics that it refuses would be created') },
  'alter.config.policy.class.name': { lost: needsJava('changes that it refuses would be made') },
  'client.quota.callback.class': { lost: needsJava('its quotas would limit nobody') },
  'quota.producer.default': OLD_QUOTA,
  'quota.consumer.default': OLD_QUOTA,
  // This is a property of the JVM, from KAFKA_OPTS.
  'com.sun.net.ssl.checkRevocation': {
    stock: /^false$/i,
    lost: 'is not supported: revoked certificates would be accepted',
  },
}

const OBEYED: Readonly<Record<string, Obeyed>> = {
  listeners: { asks: isSecured },
  'listener.security.protocol.map': {
    // Kafka's default gives each protocol a listener of its own name.
    asks: (value) =>
      value.split(',').some((pair) => {
        const [name = '', protocol = ''] = pair.split(':').map((part) => part.trim())
        return name !== protocol && isSecured(protocol)
      }),
  },
  'security.inter.broker.protocol': { asks: isSecured },
  'authorizer.class.name': {},
  'connections.max.reauth.ms': { asks: (value) => value !== '0', per: 'mechanism' },
  'sasl.oauthbearer.expected.audience': { per: 'mechanism' },
  'sasl.oauthbearer.expected.issuer': { per: 'mechanism' },
  'ssl.client.auth': {
    asks: (value) => /^(required|requested|true)$/i.test(value),
    per: 'listener',
  },
  'ssl.enabled.protocols': { asks: (value) => !value.includes('TLSv1.2'), per: 'listener' },
  'ssl.cipher.suites': { per: 'listener' },
  'ssl.principal.mapping.rules': { asks: (value) => value !== 'DEFAULT', per: 'listener' },
  'ottla.audit.log.enable': { asks: isTrue },
  'ottla.schema.registry.acls.enable': { asks: isTrue },
  'ottla.secrets.keys': {},
  'ottla.secrets.keys.file': {},
  'ottla.mqtt.device.topics': {},
  'ottla.connect.allowed.hosts': {},
}

/** The keys of brokers. The keys `ottla.NAME.listener` protect too; see `ignored-protection.ts`. */
export const PROTECTIVE_KEYS: ReadonlyMap<string, Protection> = new Map<string, Protection>([
  ...Object.entries(UNOBEYED),
  ...Object.entries(OBEYED),
])

/** The properties of Java's clients and of librdkafka that Ottla's client cannot obey. */
export const UNOBEYED_CLIENT_KEYS: Readonly<Record<string, Unobeyed>> = {
  ...OF_JAVAS_TLS,
  'ssl.crl.location': { lost: 'is not supported: revoked certificates would be accepted' },
  'ssl.curves.list': { lost: 'is not supported: other curves would be used too' },
  'ssl.sigalgs.list': { lost: 'is not supported: other signatures would be accepted too' },
  'ssl.providers': { stock: /^default$/, lost: 'is not supported: its rules would not hold' },
}

const OF_EXTENSIONS: Unobeyed = {
  // These two add data contracts and a registry of keys, and guard nothing.
  stock: /^(io\.confluent\.[a-z.]+\.(RuleSet|DekRegistry)ResourceExtension(, ?|$))+$/,
  lost: needsJava('requests that it refuses would be served'),
}

/** The keys of Confluent's Schema Registry that Ottla's registry cannot obey. */
export const UNOBEYED_REGISTRY_KEYS: Readonly<Record<string, Unobeyed>> = {
  'resource.extension.class': OF_EXTENSIONS,
  'resource.extension.classes': OF_EXTENSIONS,
  'schema.registry.resource.extension.class': OF_EXTENSIONS,
  'rest.servlet.initializor.classes': OF_EXTENSIONS,
  'csrf.prevention.enable': { stock: /^false$/i, lost: 'is not supported' },
  'dos.filter.enabled': { stock: /^false$/i, lost: 'is not supported' },
}

/** Returns why a value of a protective key cannot be obeyed, or undefined if it can. */
export function whyUnobeyed({ stock, lost }: Protection, value: string): string | undefined {
  const text = value.trim()
  return lost === undefined || text === '' || stock?.test(text) ? undefined : `${lost}. Remove it`
}
