import { inPath, inQuery, jsonAnswer, ref } from '../openapi-parts.ts'
import { MAX_RECORDS } from './json-body.ts'
import { FORMATS, OPTIONS } from './record-options.ts'

const failed = (description: string) => jsonAnswer(description, ref('PublishError'))

const OPTION_TYPES: { readonly [Name in keyof typeof OPTIONS]?: object } = {
  format: { type: 'string', enum: FORMATS },
  partition: { type: 'integer', minimum: 0 },
  'expected-offset': { type: 'integer', format: 'int64', minimum: -1 },
  repartition: { type: 'boolean' },
  tombstones: { type: 'boolean' },
  header: { type: 'array', items: { type: 'string' } },
}
const typesByName = new Map(Object.entries(OPTION_TYPES))

const CONDITIONS = {
  'If-Match': 'The ETag of a key, in place of expected-offset.',
  'If-None-Match': '`*` stands for expected-offset=-1. Any other value is refused.',
  'Ottla-Expected-Offset': 'The same as expected-offset.',
}

const publishRecords = {
  operationId: 'publishRecords',
  tags: ['Publishing'],
  summary: 'Store records in a topic',
  description: `The payload is the value of a record. A request has at most ${MAX_RECORDS} records, and may be compressed with gzip. With the header ce-specversion it is a CloudEvent in binary mode. Nothing is stored of a malformed body.`,
  parameters: [
    inPath('topic'),
    ...Object.entries(OPTIONS).map(([name, description]) =>
      inQuery(name, description, typesByName.get(name)),
    ),
    ...Object.entries(CONDITIONS).map(([name, description]) => ({
      name,
      in: 'header',
      description,
      schema: { type: 'string' },
    })),
  ],
  requestBody: {
    content: {
      'application/json': {
        schema: {
          description: 'One value, or an array of values. With format=records, each is a record.',
          anyOf: [ref('RecordToPublish'), { type: 'array' }, {}],
        },
        example: { id: 42, item: 'tea' },
      },
      'application/x-ndjson': { schema: { type: 'string', description: 'A value in each line.' } },
      'application/cloudevents+json': { schema: ref('CloudEventToPublish') },
      'application/cloudevents-batch+json': {
        schema: { type: 'array', items: ref('CloudEventToPublish') },
      },
      '*/*': { schema: { description: 'The bytes of one value.' } },
    },
  },
  responses: {
    200: jsonAnswer('All in-sync replicas have all records.', ref('PublishReceipt')),
    400: failed('The body or an option is malformed.'),
    401: jsonAnswer('The listener needs a login.'),
    403: jsonAnswer('The user may not write to the topic, or it is internal.'),
    404: failed('There is no such topic (40401), partition (40402) or subject (40408).'),
    409: failed('A key does not have the expected offset. None of its records is stored.'),
    413: failed('The request or a record is too large.'),
    415: jsonAnswer('The encoding or the content type is not supported.'),
    422: failed('A record is invalid, or does not fit its schema.'),
    429: jsonAnswer('The quota of the user is used up. Retry-After says for how long.'),
    503: failed(
      'A partition is not available or held by back-pressure, or the node is busy. Failed records are not stored.',
    ),
    504: failed('It is unknown whether the records with this code are stored.'),
  },
}

const withoutLogin = (operationId: string, summary: string) => ({
  get: {
    operationId,
    tags: ['Gateway'],
    summary,
    security: [],
    responses: { 200: jsonAnswer(summary, { type: 'object' }) },
  },
})

export const paths = {
  '/': withoutLogin('getFrontPage', 'The version and the main routes'),
  '/openapi.json': withoutLogin('getOpenApi', 'This document'),
  '/v1/topics/{topic}/records': { post: publishRecords },
}

const base64 = { type: ['string', 'null'], contentEncoding: 'base64' }
const bytes = { description: 'A string stands for its UTF-8, any other value for its JSON.' }
const attribute = { type: 'string', minLength: 1 }

const receiptProperties = {
  topic: { type: 'string' },
  stored: { type: 'integer', description: 'The number of records that are stored.' },
  records: {
    type: 'array',
    description: 'For each record of the request, in order: where it is stored, or why not.',
    items: { oneOf: [ref('PublishedRecord'), ref('Error')] },
  },
}

export const schemas = {
  RecordToPublish: {
    type: 'object',
    description: 'The fields topic and offset, which consumers and subscribers get, are ignored.',
    properties: {
      key: bytes,
      keyBase64: base64,
      value: bytes,
      valueBase64: base64,
      valueType: {
        enum: ['json', 'text', 'binary', 'null'],
        description: 'With json, the value is stored as it is written, even if it is a string.',
      },
      headers: { type: 'object', additionalProperties: bytes },
      headerList: {
        type: 'array',
        description: 'Replaces headers, for repeated names and for bytes.',
        items: {
          type: 'object',
          required: ['key'],
          properties: { key: { type: 'string' }, value: bytes, valueBase64: base64 },
        },
      },
      partition: { type: ['integer', 'null'] },
      timestamp: { type: ['integer', 'null'], description: 'In milliseconds since 1970.' },
    },
  },
  CloudEventToPublish: {
    type: 'object',
    required: ['specversion', 'id', 'source', 'type'],
    properties: {
      specversion: attribute,
      id: attribute,
      source: attribute,
      type: attribute,
      partitionkey: { type: 'string', description: 'Becomes the key.' },
    },
  },
  PublishedRecord: {
    type: 'object',
    required: ['partition', 'offset'],
    additionalProperties: false,
    properties: { partition: { type: 'integer' }, offset: { type: 'integer', format: 'int64' } },
  },
  PublishReceipt: {
    type: 'object',
    required: ['topic', 'stored', 'records'],
    additionalProperties: false,
    properties: receiptProperties,
  },
  PublishError: {
    description: 'Without the field records, none is stored.',
    allOf: [ref('Error'), { type: 'object', properties: receiptProperties }],
  },
}
