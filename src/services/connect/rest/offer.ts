import { HIDDEN } from '../../../base/secrets.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Offers, Order } from '../../offers.ts'
import type { Config } from '../plugins/definition.ts'
import { shortenText } from '../plugins/values.ts'
import type { Connectors } from '../runtime/connectors.ts'
import { makeRedactor } from '../runtime/limits/redact.ts'
import { shownConfig } from '../validation/shown-config.ts'
import { configIn } from './config-json.ts'
import { addName } from './config-routes.ts'
import { connectRefusalFor } from './http-api.ts'
import { jsonIn } from './request.ts'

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
        else if (verb === 'edit') await connectors.put(order, name, configOf(order, stored))
        else await connectors[verb](order, name)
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
  const entries = Object.entries(configIn(jsonIn({ body }))).map(([key, value]) => {
    if (!value.includes(HIDDEN)) return [key, value]
    if (value === HIDDEN && Object.hasOwn(stored, key)) return [key, stored[key]]
    throw new HttpError(400, `${shortenText(key)} needs its whole value in place of ${HIDDEN}`)
  })
  return addName(name.trim(), Object.fromEntries(entries))
}
