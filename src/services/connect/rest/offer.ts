import { checkJsonLimits, JsonLimitError } from '../../../base/json/json.ts'
import { HIDDEN } from '../../../base/secrets.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Offers, Order } from '../../offers.ts'
import { requireBasis } from '../../stale-edits.ts'
import type { Config } from '../plugins/definition.ts'
import { shortenText } from '../plugins/values.ts'
import type { Connectors } from '../runtime/connectors.ts'
import { makeRedactor } from '../runtime/limits/redact.ts'
import { shownConfig } from '../validation/shown-config.ts'
import { ConfigShapeError } from './config-json.ts'
import { connectorInText, looksLikeJson, MAX_CONFIG_LENGTH } from './config-text.ts'
import { connectRefusalFor } from './http-api.ts'

/** Gives the console access to connectors, with secrets hidden in configs and in errors. */
export function connectOffer(
  connectors: Connectors,
  defaults: Config,
  host: string,
): NonNullable<Offers['connect']> {
  return {
    host,
    async config(order) {
      return shownConfig((await connectors.own(order, order.name)).config, defaults)
    },
    async change(verb, order) {
      const name = order.name.trim()
      const stored = verb === 'edit' ? (await connectors.own(order, name)).config : {}
      try {
        if (verb === 'create') await connectors.create(order, name, configOf(order, stored))
        else if (verb === 'edit') {
          requireBasis(order.basis, shownConfig(stored, defaults), `the config of ${name}`)
          await connectors.replace(order, name, configOf(order, stored), stored)
        } else await connectors[verb](order, name)
      } catch (error) {
        const refusal = connectRefusalFor(error)
        if (refusal === undefined) throw error
        // A message may quote a whole secret, or only the beginning of a long one.
        const shown = shownConfig(stored, defaults)
        const secrets = Object.entries(stored).flatMap(([key, value]) =>
          shown[key] === value ? [] : [value, shortenText(value.trim())],
        )
        const redact = makeRedactor(secrets.map((value) => [HIDDEN, value]))
        throw new HttpError(refusal.status, redact(refusal.message))
      }
    },
  }
}

/** Parses the config, which is sent as text to keep its digits, and restores hidden values. */
function configOf({ name, json: { config: body } }: Order, stored: Config): Config {
  if (typeof body !== 'string') throw new HttpError(400, 'config must be a text')
  const config = configIn(body)
  if ((config['name'] ?? name).trim() !== name.trim()) {
    const names = `${shortenText(config['name'] ?? '')}, but the connector is named ${shortenText(name)}`
    throw new HttpError(400, `the config has the name ${names}; leave the name out of the config`)
  }
  const entries = Object.entries(config).map(([key, value]) => {
    if (!value.includes(HIDDEN)) return [key, value]
    if (value === HIDDEN && Object.hasOwn(stored, key)) return [key, stored[key]]
    throw new HttpError(400, `${shortenText(key)} needs its whole value in place of ${HIDDEN}`)
  })
  return Object.fromEntries(entries)
}

function configIn(text: string): Config {
  if (text.length > MAX_CONFIG_LENGTH) throw new HttpError(413, 'the config is too large')
  try {
    if (looksLikeJson(text)) checkJsonLimits(text)
    return connectorInText(text).config
  } catch (error) {
    if (error instanceof JsonLimitError) throw new HttpError(400, `the config ${error.message}`)
    if (!(error instanceof ConfigShapeError)) throw error
    throw new HttpError(400, `the config cannot be read: ${error.message}`)
  }
}
