import { inPath, inQuery, jsonAnswer, jsonContent, ref } from '../openapi-parts.ts'
import { LEASE_MS, PREFETCH } from './options.ts'
import { ACTIONS, type Action, DELAY_MS, FIELDS_OF, MAX_LEASES } from './settlements.ts'

const text = { type: 'string' }
const words = (...all: string[]) => ({ type: 'string', enum: all })
const whole = ({ min, max, ...rest }: { min: number; max: number }) => ({
  type: 'integer',
  minimum: min,
  maximum: max,
  ...rest,
})

function refusals(descriptions: Readonly<Record<number, string>>): object {
  const entries = Object.entries(descriptions)
  return Object.fromEntries(entries.map(([status, reason]) => [status, jsonAnswer(reason)]))
}

const AUTHORIZATION = inQuery('authorization', 'The value of that header, for browsers.')
const FORBIDDEN = 'The user may not read the topic or the group.'
const CROWDED = {
  429: 'The user, or without a login the address, has its share of the subscribers.',
  503: 'The node has all the subscribers that it takes, or the cluster is not available.',
}

const streamEvents = {
  operationId: 'streamEvents',
  tags: ['Subscribing'],
  summary: 'Follow the committed records of a topic, as server-sent events',
  parameters: [
    inPath('topic'),
    inQuery('from', 'start, end (the default), milliseconds since 1970, or a time in ISO 8601.'),
    { name: 'Last-Event-ID', in: 'header', description: 'Resumes after that event.', schema: text },
    inQuery('lastEventId', 'Stands in for the header Last-Event-ID.'),
    inQuery('key', 'Only records with one of these keys.', { type: 'array', items: text }),
    inQuery('filter', 'Only records that match, such as headers.type = "order".'),
    inQuery('fields', 'Only these fields of a JSON value, such as id,position.lat.'),
    inQuery('group', 'Subscribers in one group share the records.'),
    inQuery(
      'order',
      'In a group: key has one record of a key out at a time.',
      words('none', 'key'),
    ),
    inQuery(
      'ack',
      'In a group: auto acknowledges a record when it is sent.',
      words('manual', 'auto'),
    ),
    inQuery('leaseMs', 'In a group: the time for an acknowledgement.', whole(LEASE_MS)),
    inQuery('prefetch', 'In a group: how many records may be unacknowledged.', whole(PREFETCH)),
    AUTHORIZATION,
  ],
  responses: {
    200: {
      description:
        'An event without a name is a record (the schema RecordEvent). The others are subscribed, position, gap and failure.',
      content: { 'text/event-stream': { schema: text } },
    },
    ...refusals({
      400: 'An option or the last event id is malformed.',
      403: FORBIDDEN,
      404: 'There is no such topic.',
      409: 'The group is of another type, or its subscribers have another filter or order.',
      ...CROWDED,
    }),
  },
}

const openWebSocket = {
  operationId: 'openWebSocket',
  tags: ['Subscribing'],
  summary: 'Open a WebSocket, to subscribe, acknowledge and publish',
  description:
    'Each message is a JSON object with a type: subscribe, unsubscribe, credit, ack, release, reject, extend or publish.',
  parameters: [AUTHORIZATION],
  responses: {
    101: { description: 'The connection is a WebSocket.' },
    ...refusals({ 426: 'The request does not ask for a WebSocket.', ...CROWDED }),
  },
}

const SUMMARIES: Readonly<Record<Action, string>> = {
  ack: 'Acknowledge records: they are done',
  release: 'Give records back to the group, for another attempt',
  reject: 'Give up on records: they go to the dead letter topic of the group, if it has one',
  extend: 'Move the end of leases to leaseMs from now',
}

const SETTLEMENT_FIELDS: Readonly<Record<string, object>> = {
  leases: { type: 'array', items: text, maxItems: MAX_LEASES },
  delayMs: whole(DELAY_MS),
  leaseMs: whole(LEASE_MS),
}

const settleLeases = (action: Action) => ({
  operationId: `${action}Leases`,
  tags: ['Subscribing'],
  summary: SUMMARIES[action],
  parameters: [inPath('topic'), inPath('group')],
  requestBody: {
    required: true,
    ...jsonContent({
      type: 'object',
      required: ['leases'],
      additionalProperties: false,
      properties: Object.fromEntries(
        FIELDS_OF[action].map((name) => [name, SETTLEMENT_FIELDS[name]]),
      ),
    }),
  },
  responses: {
    200: jsonAnswer('A result for each lease.', ref('LeaseResults')),
    ...refusals({ 400: 'The body is malformed.', 403: FORBIDDEN }),
  },
})

export const paths = {
  '/v1/topics/{topic}/events': { get: streamEvents },
  '/v1/websocket': { get: openWebSocket },
  ...Object.fromEntries(
    ACTIONS.map((action) => [
      `/v1/topics/{topic}/groups/{group}/${action}`,
      { post: settleLeases(action) },
    ]),
  ),
}

const integer = { type: 'integer' }
const textOrNull = { type: ['string', 'null'] }

export const schemas = {
  RecordEvent: {
    type: 'object',
    required: ['topic', 'partition', 'offset', 'timestamp', 'key', 'headers', 'valueType', 'value'],
    additionalProperties: false,
    properties: {
      lease: { description: 'In a group, unless acknowledgements are automatic.', ...text },
      deliveryCount: { description: 'In a group: 1 for the first attempt.', ...integer },
      topic: text,
      partition: integer,
      offset: integer,
      timestamp: integer,
      key: textOrNull,
      keyBase64: { description: 'For a key that is not UTF-8.', ...text },
      headers: { type: 'object', additionalProperties: textOrNull },
      headerList: { type: 'array', description: 'All headers, if some are repeated or not UTF-8.' },
      valueType: words('json', 'text', 'binary', 'null', 'oversized'),
      value: {},
      valueBase64: { description: 'For a binary value.', ...text },
    },
  },
  LeaseResults: {
    type: 'object',
    required: ['results'],
    properties: {
      results: {
        type: 'array',
        items: {
          type: 'object',
          required: ['lease'],
          additionalProperties: false,
          properties: {
            lease: text,
            applied: { type: 'boolean', description: 'False if the lease had ended.' },
            error_code: { description: 'In place of applied, if that is not known.', ...integer },
            message: text,
          },
        },
      },
    },
  },
}
