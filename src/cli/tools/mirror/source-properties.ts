import type { Entries } from '#protocol'
import { hostPort } from '../../../base/host-port.ts'
import { type ClientSettings, clientSettings } from '../../../client/client-settings.ts'
import { TokenKey, tokenFileOf } from '../../../client/oauth/token-properties.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'

/**
 * Returns the properties for the source as brokers take them. Files, stores and variables are read
 * here, by the user who names them, and only their content is sent.
 */
export async function sourceProperties(
  options: ParsedOptions,
  context: ToolContext,
): Promise<Entries> {
  const given = context.properties(options.one('source-config'), options.all('source-property'))
  const servers =
    options.one('source') ?? given.get('bootstrap.servers') ?? given.get('metadata.broker.list')
  if (servers === undefined) {
    throw new UsageError('--source is needed, or bootstrap.servers in --source-config')
  }
  const settings = await clientSettings(
    new Map([...given, ['bootstrap.servers', servers]]),
    (path) => context.terminal.readFile(path),
    { clientId: '', softwareVersion: '', timeoutMs: 0 },
  )
  const { bootstrap, tls, verifiesHostName, sasl } = settings
  const plain = tls === undefined ? 'PLAINTEXT' : 'SSL'
  return Object.entries({
    'bootstrap.servers': bootstrap.map(({ host, port }) => hostPort(host, port)).join(','),
    'client.id': given.get('client.id'),
    'request.timeout.ms': given.get('request.timeout.ms'),
    'security.protocol': sasl === undefined ? plain : `SASL_${plain}`,
    'ssl.keystore.key': tls?.identity?.privateKey,
    'ssl.keystore.certificate.chain': tls?.identity?.certificateChain,
    'ssl.truststore.certificates': tls?.trusted,
    'ssl.enabled.protocols': tls?.protocols.length === 1 ? tls.protocols[0] : undefined,
    'ssl.cipher.suites': tls?.cipherSuites.join() || undefined,
    'ssl.endpoint.identification.algorithm': verifiesHostName ? undefined : '',
    ...saslProperties(sasl),
  }).flatMap(([key, value]): Entries => (value === undefined ? [] : [[key, value]]))
}

function saslProperties(sasl: ClientSettings['sasl']): Record<string, string | undefined> {
  if (sasl === undefined) return {}
  if ('properties' in sasl) {
    const { mechanism, properties } = sasl
    if (tokenFileOf(properties) !== undefined || properties.has(TokenKey.assertionFile)) {
      throw new UsageError(
        'a mirror reads no files, so it could not renew this token; give it a client secret or a private key',
      )
    }
    return { 'sasl.mechanism': mechanism, ...Object.fromEntries(properties) }
  }
  if (sasl.mechanism === 'OAUTHBEARER') {
    return { 'sasl.mechanism': sasl.mechanism, 'sasl.oauthbearer.token': sasl.token }
  }
  return {
    'sasl.mechanism': sasl.mechanism,
    'sasl.username': sasl.username,
    'sasl.password': sasl.password,
    'sasl.jaas.config': sasl.isToken ? 'ScramLoginModule required tokenauth=true;' : undefined,
  }
}
