import { HIDDEN } from '../../../base/secrets.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Offers, Order } from '../../offers.ts'
import type { Config } from '../plugins/definition.ts'
import { shortened } from '../plugins/values.ts'
import type { Connectors } from '../runtime/connectors.ts'
import { redacting } from '../runtime/limits/redact.ts'
import { shownConfig } from '../validation/shown-config.ts'
import { configIn } from './config-json.ts'
import { named } from './config-routes.ts'
import { connectRefusalFor } from './http-api.ts'
import { jsonIn } from './request.ts'

/** Connectors for the console, which gets no secret of a config, also not in an error. */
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
        // A message quotes only the beginning of a long value.
        const shown = shownConfig(stored, defaults)
        const secrets = Object.entries(stored).flatMap(([key, value]) =>
          shown[key] === value ? [] : [value, shortened(value.trim())],
        )
        const redact = redacting(secrets.map((value) => [HIDDEN, value]))
        throw new HttpError(refusal.status, redact(refusal.message))
      }
    },
  }
}

/** The config comes as a text, so that its numbers keep their digits. */
function configOf({ name, json: { config: body } }: Order, stored: Config): Config {
  if (typeof body !== 'string') throw new HttpError(400, 'config must be a text')
  const entries = Object.entries(configIn(jsonIn({ body }))).map(([key, value]) => {
    if (!value.includes(HIDDEN)) return [key, value]
    if (value === HIDDEN && Object.hasOwn(stored, key)) return [key, stored[key]]
    throw new HttpError(400, `${shortened(key)} needs its whole value in place of ${HIDDEN}`)
  })
  return named(name.trim(), Object.fromEntries(entries))
}
