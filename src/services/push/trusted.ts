import { errorText } from '../../base/error-text.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { lenientText } from '../../config/file-text.ts'
import { readConfigFile } from '../../env/node/disk/config-file.ts'
import { readPem, trustedOf } from '../../security/key-store.ts'

/** Returns the CA certificates for receivers, besides the well-known ones. Throws `ConfigError`. */
export function trustedIn(config: BrokerConfig): string | undefined {
  const key = 'ottla.webhooks.ssl.ca.location'
  const path = config.get(key)
  if (path === null) return undefined
  try {
    return trustedOf(readPem(lenientText(readConfigFile(path)), null))
  } catch (error) {
    throw new ConfigError(key, path, `cannot be used: ${errorText(error)}`, config.sourceOf(key))
  }
}
