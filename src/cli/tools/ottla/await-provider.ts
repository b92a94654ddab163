import type { KafkaClient } from '../../../client/kafka-client.ts'

/**
 * Makes a client that has had a token wait for its identity provider without limit, unless the user
 * has set one. Returns a function that ends this.
 */
export function awaitProvider(client: KafkaClient, say: (text: string) => void): () => void {
  const { sasl, isTimeoutGiven } = client.settings
  if (sasl === undefined || !('authenticate' in sasl) || isTimeoutGiven) return () => undefined
  let isAway = false
  sasl.onOutage = (outage) => {
    if (outage && !isAway) say(`${outage.message}; waiting until it is back`)
    if (!outage && isAway) say('the identity provider is back')
    isAway = outage !== undefined
  }
  return () => {
    sasl.onOutage = undefined
  }
}
