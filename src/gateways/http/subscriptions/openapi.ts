import { MAX_URL_CHARACTERS } from '../../../services/push/http-url.ts'
import { MAX_HEADERS } from '../../../services/webhooks/headers.ts'
import {
  MAX_ATTEMPTS,
  MAX_CONCURRENCY,
  MAX_DELAY_MS,
  MAX_DELAYS,
  MAX_TIMEOUT_MS,
  NAME_PATTERN,
} from '../../../services/webhooks/settings.ts'
import { SECRET_FORM } from '../../../services/webhooks/signature.ts'
import { inPath, jsonAnswer, jsonContent, listOf, ref } from '../openapi-parts.ts'

const answer = (description: string, schema = 'Error') => jsonAnswer(description, ref(schema))

const REFUSALS = {
  401: answer('The listener needs a login.'),
  403: answer('The user lacks a right on the cluster, the topic or the dead letter topic.'),
  503: answer('The cluster is not available.'),
}

const OF_BODY = {
  400: answer('The body is not JSON.'),
  409: answer('The name is taken, or a limit of the cluster is reached.'),
  413: answer('The body is too large.'),
  422: answer('A field is unknown or invalid, or webhooks may not go to the URL.'),
}

function operation(operationId: string, summary: string, responses: object, body?: string) {
  return {
    operationId,
    tags: ['Webhooks'],
    summary,
    ...(body === undefined ? {} : { requestBody: jsonContent(ref(body)) }),
    responses: { ...responses, ...(body === undefined ? {} : OF_BODY), ...REFUSALS },
  }
}

function onOne(operationId: string, summary: string, responses: object, body?: string) {
  const unknown = { 404: answer('There is no such subscription that the user may see.') }
  return {
    ...operation(operationId, summary, { ...responses, ...unknown }, body),
    parameters: [inPath('name')],
  }
}

const SHOWN = { 200: answer('The subscription as it is now.', 'Subscription') }

export const paths = {
  '/v1/subscriptions': {
    get: operation('listSubscriptions', 'List subscriptions', {
      200: answer('Those whose topic the user may describe, by name.', 'SubscriptionList'),
    }),
    post: operation(
      'createSubscription',
      'Send the records of a topic to a URL',
      {
        201: answer('Records written from now on are delivered.', 'SubscriptionWithSecret'),
        404: answer('There is no such topic (40401).'),
      },
      'NewSubscription',
    ),
  },
  '/v1/subscriptions/{name}': {
    get: onOne('describeSubscription', 'Show settings, lag and failures', SHOWN),
    patch: onOne('changeSubscription', 'Change some settings', SHOWN, 'SubscriptionChange'),
    delete: onOne('deleteSubscription', 'Delete a subscription and its share group', {
      204: { description: 'It is deleted. Its dead letter topic stays.' },
    }),
  },
  '/v1/subscriptions/{name}/pause': { post: onOne('pauseSubscription', 'Stop sending', SHOWN) },
  '/v1/subscriptions/{name}/resume': {
    post: onOne('resumeSubscription', 'Go on sending, also after the status 410', SHOWN),
  },
  '/v1/subscriptions/{name}/adopt': {
    post: onOne('adoptSubscription', 'Become its owner', SHOWN),
  },
  '/v1/subscriptions/{name}/retry': {
    post: onOne('retrySubscription', 'Try the records that have failed again now', SHOWN),
  },
  '/v1/subscriptions/{name}/redrive': {
    post: onOne('redriveSubscription', 'Send each dead letter once more', {
      202: answer('The redrive has begun, or one was under way.', 'Subscription'),
    }),
  },
  '/v1/subscriptions/{name}/rotate': {
    post: onOne(
      'rotateSubscriptionSecret',
      'Set a new secret, while the old one still signs',
      { 200: answer('The subscription with its new secret.', 'SubscriptionWithSecret') },
      'SubscriptionRotation',
    ),
  },
}

const whole = (minimum: number, maximum: number, description: string) => ({
  type: 'integer',
  minimum,
  maximum,
  description,
})
const text = (description: string) => ({ type: 'string', description })
const figure = (description: string) => ({ type: ['integer', 'null'], description })
const time = { type: 'integer', description: 'Milliseconds since 1970.' }
const secret = text(`${SECRET_FORM}.`)
const headers = {
  type: 'object',
  maxProperties: MAX_HEADERS,
  additionalProperties: { type: 'string' },
  description: 'Sent with each request, and never shown. Another url needs them again.',
}

const settings = {
  url: { maxLength: MAX_URL_CHARACTERS, ...text('The receiver: http or https, without a user.') },
  filter: text('Selects records by key and headers. Default: all.'),
  concurrency: whole(1, MAX_CONCURRENCY, 'Requests at a time, in the cluster. Default: 10.'),
  orderedByKey: { type: 'boolean', description: 'A record waits for earlier ones of its key.' },
  retryDelaysMs: {
    type: 'array',
    minItems: 1,
    maxItems: MAX_DELAYS,
    items: whole(0, MAX_DELAY_MS, 'The pause after a failed attempt. The last one repeats.'),
  },
  maxAttempts: {
    anyOf: [whole(1, MAX_ATTEMPTS, 'Default: one more than pauses.'), { const: 'unlimited' }],
  },
  timeoutMs: whole(1, MAX_TIMEOUT_MS, 'Of a request. Default: 15000.'),
  deadLetterTopic: text('Default: dlq.webhooks.NAME.'),
  payload: { enum: ['json', 'raw'], description: 'The record as JSON, or its value alone.' },
  cloudEvents: { type: 'boolean', description: 'A stored CloudEvent is sent as a CloudEvent.' },
}

const identity = {
  name: { type: 'string', pattern: NAME_PATTERN.source },
  topic: { type: 'string' },
}

const allOf = (properties: object, type: unknown = 'object') => ({
  type,
  required: Object.keys(properties),
  properties,
})

const shown = {
  ...identity,
  state: { enum: ['active', 'paused', 'disabled'], description: 'disabled after the status 410.' },
  ...settings,
  headerNames: listOf(text('The name of one of its headers.')),
  group: text('Its share group.'),
  createdAt: time,
  owner: { type: ['string', 'null'], description: 'Whose rights it has; null for the node.' },
  editors: {
    type: 'array',
    items: { type: 'string' },
    description: 'The others who have changed url or deadLetterTopic. It needs their rights too.',
  },
  lag: figure('Records that are neither delivered nor given up.'),
  lostRecords: figure('Records that were removed from the topic before their delivery.'),
  deadLetters: figure('Dead letters that are not redriven.'),
  lastFailure: allOf(
    {
      time,
      reason: { type: 'string' },
      partition: figure('Of the record.'),
      offset: figure('Of the record.'),
      attempt: figure('From 1.'),
    },
    ['object', 'null'],
  ),
  nextAttemptAt: figure('When a record that has failed is tried next, in ms since 1970.'),
  problem: { type: ['string', 'null'], description: 'What holds it up, other than its receiver.' },
  notices: listOf(
    allOf({
      kind: text('Such as failed, held-up, dead-letters or lost-records.'),
      severity: { enum: ['error', 'warning', 'info'] },
      subject: text('The topic or the subscription that it concerns.'),
      text: text('What has happened.'),
      remedy: listOf(text('A command that mends it.')),
      choices: listOf(text('What else a user can do, and what that loses.')),
      page: text('The page of the manual that explains the choices.'),
      until: text('The condition that ends it.'),
    }),
  ),
  redrive: allOf(
    {
      startedAt: time,
      total: { type: 'integer' },
      done: { type: 'integer', description: 'The redrive is over when this is the total.' },
      failed: { type: 'integer', description: 'Those of them that are dead letters again.' },
    },
    ['object', 'null'],
  ),
}

const onlyOf = (properties: object) => ({ type: 'object', additionalProperties: false, properties })

export const schemas = {
  NewSubscription: {
    ...onlyOf({
      ...identity,
      ...settings,
      secret,
      headers,
      from: {
        type: ['string', 'integer'],
        description: 'start, end (the default), or a time in ISO 8601 or in ms since 1970.',
      },
    }),
    required: ['name', 'topic', 'url'],
  },
  SubscriptionChange: onlyOf({ ...settings, secret, headers }),
  SubscriptionRotation: onlyOf({
    secret,
    overlapMs: whole(0, MAX_DELAY_MS, 'How long the old secret still signs. Default: a day.'),
  }),
  Subscription: allOf(shown),
  SubscriptionWithSecret: allOf({ ...shown, secret }),
  SubscriptionList: allOf({
    subscriptions: listOf(ref('Subscription')),
  }),
}
