import { version } from '../../../../base/version.ts'
import { attributesOf, pubsubMessageOf } from '../../records.ts'
import type { StoredSubscription } from '../../stored.ts'
import { type Leased, publishTimeOf } from '../leased.ts'

export interface PushRequest {
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
}

const USER_AGENT = `ottla/${version}`
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/
const CONTROL_CHARACTER = /[^\t -~\u0080-\uffff]/
/** These attributes do not become headers, or a publisher could reframe or reroute the request. */
const RESERVED =
  /^(host|content-length|transfer-encoding|connection|keep-alive|upgrade|expect|te|trailer|proxy-.*|x-goog-pubsub-.*)$/

export function requestOf(subscription: StoredSubscription, leased: Leased): PushRequest {
  return subscription.push?.wrapper === 'none'
    ? unwrapped(subscription, leased)
    : wrapped(subscription, leased)
}

/** Builds the JSON body. Like Google's, it has the id and the time in two spellings. */
function wrapped({ name, deadLetter }: StoredSubscription, leased: Leased): PushRequest {
  const { data, attributes, messageId, orderingKey } = pubsubMessageOf(leased.record)
  const publishTime = publishTimeOf(leased)
  const json = JSON.stringify({
    deliveryAttempt: deadLetter && leased.deliveryCount,
    message: {
      attributes: attributes.size === 0 ? undefined : Object.fromEntries(attributes),
      data: data.toString('base64') || undefined,
      messageId,
      message_id: messageId,
      orderingKey: orderingKey || undefined,
      publishTime,
      publish_time: publishTime,
    },
    subscription: name,
  })
  const headers = { 'content-type': 'application/json', 'user-agent': USER_AGENT }
  return { headers, body: Buffer.from(json) }
}

function unwrapped({ name, push, deadLetter }: StoredSubscription, leased: Leased): PushRequest {
  const { data, messageId, orderingKey } = pubsubMessageOf(leased.record)
  const headers = new Map([['user-agent', USER_AGENT]])
  const set = (key: string, text: string) => {
    // Node writes each character of a header as one byte, so UTF-8 is passed as Latin-1.
    if (!CONTROL_CHARACTER.test(text)) headers.set(key, Buffer.from(text).toString('latin1'))
  }
  if (push?.writeMetadata) {
    for (const [key, text] of attributesOf(leased.record)) {
      if (HEADER_NAME.test(key) && !RESERVED.test(key.toLowerCase())) set(key.toLowerCase(), text)
    }
    set('x-goog-pubsub-subscription-name', name)
    set('x-goog-pubsub-message-id', messageId)
    set('x-goog-pubsub-publish-time', publishTimeOf(leased))
    if (orderingKey !== '') set('x-goog-pubsub-ordering-key', orderingKey)
    if (deadLetter) set('x-goog-pubsub-delivery-attempt', String(leased.deliveryCount))
  }
  return { headers: Object.fromEntries(headers), body: data }
}
