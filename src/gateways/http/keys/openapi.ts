import { KEY_ENCODINGS } from '../../../services/input/key-encodings.ts'
import { schemas as ofEvents } from '../events/openapi.ts'
import { inPath, jsonAnswer, ref } from '../openapi-parts.ts'
import { LIMIT, OPTIONS, ORDERS } from './key-options.ts'

const offset = { type: 'integer', format: 'int64', minimum: 0 }

const TYPES = new Map<string, object>([
  ['key-encoding', { type: 'string', enum: KEY_ENCODINGS }],
  ['history', { type: 'boolean' }],
  ['order', { type: 'string', enum: ORDERS }],
  ['from', offset],
  ['before', offset],
  ['limit', { type: 'integer', minimum: LIMIT.min, maximum: LIMIT.max }],
])
const inQuery = Object.entries(OPTIONS).map(([name, description]) => ({
  name,
  in: 'query',
  required: name === 'key',
  description,
  schema: TYPES.get(name) ?? { type: 'string' },
}))

const headers = {
  ETag: { description: 'expectedOffset in quotes, for If-Match.', schema: { type: 'string' } },
}

const readKey = (operationId: string, summary: string, parameters: readonly object[]) => ({
  get: {
    operationId,
    tags: ['Keys'],
    summary,
    description: 'Committed records only. The topic needs ottla.key.index=true.',
    parameters: [inPath('topic'), ...parameters],
    responses: {
      200: {
        headers,
        ...jsonAnswer('The latest record, or a page of the history.', {
          oneOf: [ref('LatestRecord'), ref('KeyHistory')],
        }),
      },
      400: jsonAnswer('An option is malformed, or the topic has no index.'),
      401: jsonAnswer('The listener needs a login.'),
      403: jsonAnswer('The user may not read the topic.'),
      404: jsonAnswer(
        'There is no such topic (40401) or subject (40408), or the key has no record or is deleted (40410, with expectedOffset).',
        { allOf: [ref('Error'), { type: 'object', properties: { expectedOffset } }] },
      ),
      429: jsonAnswer('The quota of the user is used up. Retry-After says for how long.'),
      503: jsonAnswer('The partition has no leader, or its index is being built.'),
    },
  },
})

const expectedOffset = {
  type: 'integer',
  format: 'int64',
  description:
    'What a conditional append has to expect now: the offset of the latest record, or -1 if there is none or it is a tombstone.',
}

export const paths = {
  '/v1/topics/{topic}/keys/{key}': readKey('readKey', 'Read the records of a key', [
    { ...inPath('key'), description: 'Percent-encoded.' },
    ...inQuery.filter(({ name }) => name !== 'key'),
  ]),
  '/v1/topics/{topic}/keys': readKey('readKeyInQuery', 'The same, for any key', inQuery),
}

const { RecordEvent } = ofEvents
const { lease: _lease, deliveryCount: _count, ...ofRecord } = RecordEvent.properties

export const schemas = {
  LatestRecord: {
    ...RecordEvent,
    required: ['expectedOffset', ...RecordEvent.required],
    properties: { expectedOffset, ...ofRecord },
  },
  KeyHistory: {
    type: 'object',
    required: ['topic', 'partition', 'expectedOffset', 'next', 'records'],
    additionalProperties: false,
    properties: {
      topic: { type: 'string' },
      partition: { type: 'integer' },
      expectedOffset,
      next: { type: ['string', 'null'], description: 'The path and query of the next page.' },
      records: { type: 'array', items: ref('RecordEvent') },
    },
  },
}
