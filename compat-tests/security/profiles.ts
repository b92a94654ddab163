import { execFileSync } from 'node:child_process'
import { generateKeyPairSync, sign } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { KafkaConfig } from 'kafkajs'

export const STORE_PASSWORD = 'store-secret'

export type SaslPasswordMechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'

/** A way to authenticate, in the configuration of each client. */
export interface Profile {
  readonly name: string
  /** Protocol of the listener that it needs. */
  readonly protocol: 'SSL' | 'SASL_SSL'
  readonly librdkafka: Readonly<Record<string, string>>
  readonly java: Readonly<Record<string, string>>
  readonly kafkajs: Partial<KafkaConfig>
  /** Arguments as Python code; `Token` and `mutual` are defined in python/access.py. */
  readonly aiokafka: string
}

const KAFKAJS_NAMES = {
  PLAIN: 'plain',
  'SCRAM-SHA-256': 'scram-sha-256',
  'SCRAM-SHA-512': 'scram-sha-512',
} as const

/**
 * Keys, certificates and tokens in a folder, created with keytool and in place of an OAuth server.
 */
export class Credentials {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  at(name: string): string {
    return join(this.#folder, name)
  }

  /**
   * Creates a JKS with the server's key, a PKCS#12 with ann's, trust stores for both, and ann's
   * token.
   */
  make(): void {
    const at = (name: string) => this.at(name)
    const names = ['-ext', 'san=dns:localhost,ip:127.0.0.1']
    const key = ['-keyalg', 'RSA', '-keysize', '2048', '-validity', '2']
    const server = ['-alias', 'server', '-keystore', at('server.jks'), '-storetype', 'JKS']
    const client = ['-alias', 'client', '-keystore', at('client.p12'), '-storetype', 'PKCS12']
    const ofServer = ['-dname', 'CN=server,O=Ottla', ...names, '-keypass', STORE_PASSWORD]
    keytool('-genkeypair', ...server, ...key, ...ofServer)
    keytool('-genkeypair', ...client, ...key, '-dname', 'CN=ann,OU=Tests,O=Ottla')
    keytool('-exportcert', '-rfc', ...server, '-file', at('ca.pem'))
    keytool('-exportcert', '-rfc', ...client, '-file', at('client.pem'))
    const serverTrust = ['-keystore', at('server-trust.jks'), '-storetype', 'JKS']
    keytool('-importcert', '-alias', 'client', ...serverTrust, '-file', at('client.pem'))
    const clientTrust = ['-keystore', at('client-trust.p12'), '-storetype', 'PKCS12']
    keytool('-importcert', '-alias', 'server', ...clientTrust, '-file', at('ca.pem'))
    const store = ['-in', at('client.p12'), '-passin', `pass:${STORE_PASSWORD}`]
    execFileSync('openssl', ['pkcs12', ...store, '-nocerts', '-nodes', '-out', at('client.key')], {
      stdio: 'ignore',
    })
    this.#makeToken()
  }

  #makeToken(): void {
    const issuer = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const publishedKey = { ...issuer.publicKey.export({ format: 'jwk' }), kid: 'issuer' }
    writeFileSync(this.at('jwks.json'), JSON.stringify({ keys: [publishedKey] }))
    const encoded = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url')
    const iat = Math.floor(Date.now() / 1000)
    const claims = { sub: 'ann', aud: 'ottla', iss: 'https://issuer.test', iat, exp: iat + 36_000 }
    const signed = `${encoded({ alg: 'RS256', kid: 'issuer' })}.${encoded(claims)}`
    const signature = sign('sha256', Buffer.from(signed), issuer.privateKey)
    writeFileSync(this.at('token.jwt'), `${signed}.${signature.toString('base64url')}`)
  }

  /** Settings for listeners of both protocols; clients need a certificate only for SSL. */
  get serverSettings(): Readonly<Record<string, string>> {
    return {
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(this.at('jwks.json')).href,
      'sasl.oauthbearer.expected.audience': 'ottla',
      'sasl.oauthbearer.expected.issuer': 'https://issuer.test',
      'ssl.keystore.location': this.at('server.jks'),
      'ssl.keystore.password': STORE_PASSWORD,
      'listener.name.ssl.ssl.client.auth': 'required',
      'listener.name.ssl.ssl.truststore.location': this.at('server-trust.jks'),
      'listener.name.ssl.ssl.truststore.password': STORE_PASSWORD,
    }
  }

  get #javaTrust() {
    return {
      'ssl.truststore.location': this.at('client-trust.p12'),
      'ssl.truststore.password': STORE_PASSWORD,
    }
  }

  get #ca(): string {
    return readFileSync(this.at('ca.pem'), 'utf8')
  }

  get #pythonTrust(): string {
    return `ssl_context=ssl.create_default_context(cafile='${this.at('ca.pem')}')`
  }

  /** Authenticates a user, whose password is `<name>-secret`. */
  password(mechanism: SaslPasswordMechanism, username: string): Profile {
    const password = `${username}-secret`
    const login = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
    return {
      name: `SASL_SSL ${mechanism}`,
      protocol: 'SASL_SSL',
      librdkafka: {
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': mechanism,
        'sasl.username': username,
        'sasl.password': password,
        'ssl.ca.location': this.at('ca.pem'),
      },
      java: {
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': mechanism,
        'sasl.jaas.config': `org.apache.kafka.common.security.${login} required username="${username}" password="${password}";`,
        ...this.#javaTrust,
      },
      kafkajs: {
        ssl: { ca: this.#ca },
        sasl: { mechanism: KAFKAJS_NAMES[mechanism], username, password } as NonNullable<
          KafkaConfig['sasl']
        >,
      },
      aiokafka: `security_protocol='SASL_SSL', sasl_mechanism='${mechanism}', sasl_plain_username='${username}', sasl_plain_password='${password}', ${this.#pythonTrust}`,
    }
  }

  /** Authenticates with ann's certificate. */
  get mutualTls(): Profile {
    const files = [this.at('ca.pem'), this.at('client.pem'), this.at('client.key')]
    return {
      name: 'SSL with a client certificate',
      protocol: 'SSL',
      librdkafka: {
        'security.protocol': 'SSL',
        'ssl.ca.location': this.at('ca.pem'),
        'ssl.certificate.location': this.at('client.pem'),
        'ssl.key.location': this.at('client.key'),
      },
      java: {
        'security.protocol': 'SSL',
        'ssl.keystore.location': this.at('client.p12'),
        'ssl.keystore.password': STORE_PASSWORD,
        ...this.#javaTrust,
      },
      kafkajs: {
        ssl: {
          ca: this.#ca,
          cert: readFileSync(this.at('client.pem'), 'utf8'),
          key: readFileSync(this.at('client.key'), 'utf8'),
        },
      },
      aiokafka: `security_protocol='SSL', ssl_context=mutual(${files.map((file) => `'${file}'`)})`,
    }
  }

  /**
   * Authenticates with ann's token. Java reads it from a file; programs that use librdkafka pass it
   * in a callback, which kcat does not have.
   */
  get token(): Profile {
    const token = readFileSync(this.at('token.jwt'), 'utf8')
    return {
      name: 'SASL_SSL OAUTHBEARER',
      protocol: 'SASL_SSL',
      librdkafka: {
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': 'OAUTHBEARER',
        'sasl.oauthbearer.config': token,
        'ssl.ca.location': this.at('ca.pem'),
      },
      java: {
        'security.protocol': 'SASL_SSL',
        'sasl.mechanism': 'OAUTHBEARER',
        'sasl.login.callback.handler.class':
          'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
        'sasl.oauthbearer.token.endpoint.url': pathToFileURL(this.at('token.jwt')).href,
        'sasl.jaas.config':
          'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
        ...this.#javaTrust,
      },
      kafkajs: {
        ssl: { ca: this.#ca },
        sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token }) },
      },
      aiokafka: `security_protocol='SASL_SSL', sasl_mechanism='OAUTHBEARER', sasl_oauth_token_provider=Token('${token}'), ${this.#pythonTrust}`,
    }
  }

  /** Java reads tokens only from URLs that this option allows. */
  get javaOptions(): readonly string[] {
    const url = pathToFileURL(this.at('token.jwt')).href
    return [`-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${url}`]
  }
}

function keytool(...parameters: string[]): void {
  execFileSync('keytool', [...parameters, '-storepass', STORE_PASSWORD, '-noprompt'], {
    stdio: 'ignore',
  })
}
