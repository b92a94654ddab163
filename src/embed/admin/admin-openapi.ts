// Describes the admin port in OpenAPI 3.1. The paths and the names of fields come from its routes.
import { version } from '../../base/version.ts'
import {
  BASE64,
  BOOLEAN,
  INTEGER,
  inPath,
  jsonAnswer,
  jsonContent,
  listOf,
  object,
  orNull,
  ref,
  TEXT,
} from '../../gateways/http/openapi-parts.ts'
import { NODE_ACTIONS } from '../../launch/node-actions.ts'
import { GROUP_STATES } from '../options/signatures.ts'
import type { AdminRoute } from './admin-routes.ts'

type Fields = Readonly<Record<string, object>>
type Route = Pick<AdminRoute, 'method' | 'path' | 'fields'>

const about = (description: string, schema: object = {}) => ({ description, ...schema })
const mapOf = (values: object) => ({ type: 'object', additionalProperties: values })
const anyOf = (...schemas: object[]) => ({ anyOf: schemas })
const whole = (always: Fields, optional: Fields = {}) =>
  object({ ...always, ...optional }, ...Object.keys(always))

const LONG = { format: 'int64', ...INTEGER }
const NUMBER = { type: 'number' }
const TEXTS = listOf(TEXT)
const CONFIGS = mapOf({ type: ['string', 'number', 'boolean', 'array'] })
const DATA = about('A string is its own bytes. Other JSON is written as JSON, with all its digits.')
const STATE = { enum: GROUP_STATES, ...TEXT }
const SUBJECT = { group: TEXT, topic: TEXT }
const TIME = whole({ nowMs: LONG })

const SCHEMAS = {
  Error: whole({ error: TEXT }),
  Broker: whole(
    { id: TEXT, bootstrapServers: TEXT },
    {
      schemaRegistryUrl: about("The broker's own registry, with a login if it needs one.", TEXT),
      ca: about('With tls, the PEM certificate that clients must trust.', TEXT),
    },
  ),
  Node: whole({ id: INTEGER, bootstrapServers: TEXT, state: TEXT }),
  Offset: whole({ topic: TEXT, partition: INTEGER, offset: LONG }),
  Topic: object({ name: TEXT, partitions: INTEGER, replicationFactor: INTEGER, configs: CONFIGS }),
  Schema: object({
    schema: { type: ['string', 'object', 'array'] },
    type: { enum: ['AVRO', 'PROTOBUF', 'JSON'], ...TEXT },
    references: listOf(whole({ name: TEXT, subject: TEXT, version: INTEGER })),
    subject: TEXT,
    version: INTEGER,
    messageName: TEXT,
  }),
  NewRecord: object({
    key: DATA,
    keyBase64: BASE64,
    value: DATA,
    valueBase64: BASE64,
    headers: about(
      'Headers of one name are stored next to each other.',
      anyOf(mapOf(DATA), listOf(whole({ key: TEXT }, { value: DATA, valueBase64: BASE64 }))),
    ),
    partition: INTEGER,
    timestamp: LONG,
    expectedOffset: LONG,
  }),
  Header: whole(
    { key: TEXT, value: orNull(TEXT) },
    { valueBase64: about('Present if the value is not UTF-8.', BASE64) },
  ),
  Record: whole(
    {
      ...{ topic: TEXT, partition: INTEGER, offset: LONG, timestamp: LONG },
      ...{ key: orNull(TEXT), value: orNull(TEXT), keyBase64: BASE64, valueBase64: BASE64 },
      headers: listOf(ref('Header')),
    },
    { keyJson: about('Decoded by its schema.'), valueJson: about('Decoded by its schema.') },
  ),
  Where: object({
    key: about('The whole key, as text, JSON or null.'),
    keyBase64: BASE64,
    value: about('The whole value, as text, JSON or null.'),
    valueBase64: BASE64,
    valueContaining: about('Some fields of the value, at any depth, or a part of its text.'),
    headers: mapOf(DATA),
    partition: INTEGER,
  }),
  Group: whole({
    ...{ groupId: TEXT, state: STATE, protocolType: TEXT },
    members: listOf(whole({ memberId: TEXT, groupInstanceId: orNull(TEXT), clientId: TEXT })),
  }),
  Action: about(
    'Exactly one of these fields.',
    object({ error: TEXT, delayMs: NUMBER, drop: { enum: ['before', 'after'] }, hang: BOOLEAN }),
  ),
  FiredFault: whole({
    ...{ rule: INTEGER, action: ref('Action'), api: TEXT, apiVersion: INTEGER },
    ...{ clientId: orNull(TEXT), partitions: TEXTS },
  }),
  Finding: whole(
    {
      ...{ kind: TEXT, severity: { enum: ['fault', 'advice'] }, isAllowed: BOOLEAN },
      ...{ clientId: orNull(TEXT), count: INTEGER, time: TEXT },
      ...{ what: TEXT, consequence: TEXT, remedy: TEXT },
    },
    SUBJECT,
  ),
  Chaos: whole({
    ...{ seed: LONG, counts: mapOf(INTEGER), text: TEXT, summary: TEXT },
    events: listOf(
      whole({ atMs: NUMBER, time: TEXT, kind: TEXT, clientId: TEXT, text: TEXT }, SUBJECT),
    ),
    subjects: listOf(whole({ counts: mapOf(INTEGER), firstTime: TEXT, lastTime: TEXT }, SUBJECT)),
    deliveries: listOf(whole({ records: LONG, repeated: LONG, ...SUBJECT })),
    ...{ spared: TEXTS, untested: TEXTS, warnings: TEXTS, notes: TEXTS },
  }),
}

/** The fields of queries and bodies. Only `topics` has two types. */
const FIELDS: Fields = {
  action: ref('Action'),
  anyReplicationFactor: about('Accepts topics with more replicas than brokers.', BOOLEAN),
  api: about("Names in Kafka's protocol, such as Produce.", anyOf(TEXT, TEXTS)),
  apiVersion: INTEGER,
  arguments: listOf({}),
  brokers: about('The number of nodes.', INTEGER),
  clientId: about('A text between slashes is a regular expression.', TEXT),
  clock: about('Also resets the clock.', BOOLEAN),
  count: about(
    'How many records must match, or how often the rule must fire. Default: 1.',
    INTEGER,
  ),
  declared: about('Creates again what was given at the start.', BOOLEAN),
  duration: about('Milliseconds, or a text such as 7d.', anyOf(NUMBER, TEXT)),
  faults: about('Also removes the fault rules.', BOOLEAN),
  group: about('Matches requests that name this group.', TEXT),
  ignore: about('Groups and client ids that are not waited for. A * ends a prefix.', TEXTS),
  isolationLevel: about('Default: all records but those of open and aborted transactions.', {
    enum: ['read_committed', 'read_uncommitted'],
    ...TEXT,
  }),
  keep: about('Topics that keep their records.', TEXTS),
  keySchema: anyOf(about('A subject.', TEXT), ref('Schema')),
  limit: about('The most records to read.', INTEGER),
  name: TEXT,
  nth: about('Applies only to this matching request, counted from 1.', INTEGER),
  offsets: listOf(ref('Offset')),
  partition: INTEGER,
  probability: NUMBER,
  properties: CONFIGS,
  quietMs: about('How long no client may have got, written or committed a record.', INTEGER),
  recorder: about('Also clears the recorder.', BOOLEAN),
  records: listOf(anyOf(about('A value.', TEXT), ref('NewRecord'))),
  schemaRegistry: about('Starts a registry. Default: true if the first broker has one.', BOOLEAN),
  scope: about('What the error fails. Default: request.', {
    enum: ['request', 'partition'],
    ...TEXT,
  }),
  snapshot: about('The name of a snapshot to start from.', TEXT),
  state: about('Default: Stable.', STATE),
  timeoutMs: about('Default: 10,000.', NUMBER),
  times: about('How often the rule applies at most.', INTEGER),
  tls: about('Encrypts connections, with a new certificate.', BOOLEAN),
  topic: TEXT,
  topics: listOf(anyOf(TEXT, ref('Topic'))),
  users: listOf(whole({ username: TEXT, password: TEXT }, { mechanism: TEXT })),
  valueSchema: anyOf(about('A subject.', TEXT), ref('Schema')),
  waitForCommits: about('With false, a group has finished once it has fetched all.', BOOLEAN),
  waitForConsumers: about('With false, the records are stored even during a rebalance.', BOOLEAN),
  waitForFetch: about('With false, a client that keeps asking for the end counts.', BOOLEAN),
  where: ref('Where'),
}
const FIELDS_OF_WAITING: Fields = { ...FIELDS, topics: about('The only topics that count.', TEXTS) }

const RECORDS = listOf(ref('Record'))
const OPERATIONS: Readonly<Record<string, [id: string, summary: string, response?: object]>> = {
  'GET /brokers': ['listBrokers', 'Lists the added brokers.', listOf(ref('Broker'))],
  'POST /brokers': ['addBroker', 'Starts a separate broker or cluster.', ref('Broker')],
  'DELETE /brokers/:broker': ['removeBroker', 'Stops an added broker.'],
  'POST /reset': ['reset', 'Deletes all topics, groups and altered configs.'],
  'DELETE /records': ['clearRecords', 'Lets the clients finish, and removes all records.'],
  'POST /idle/wait': ['waitForIdle', 'Waits until the application has finished.'],
  'POST /topics': ['createTopics', 'Creates the topics that do not exist.'],
  'GET /clock': ['getClock', "Returns the broker's time.", TIME],
  'POST /clock/freeze': ['freezeClock', 'Stops the clock.'],
  'POST /clock/resume': ['resumeClock', 'Lets the clock go on.'],
  'POST /clock/reset': ['resetClock', "Sets the clock back to the machine's time."],
  'POST /clock/advance': ['advanceClock', 'Moves the clock forward.', TIME],
  'GET /topics/:name/records': ['listRecords', 'Returns the stored records.', RECORDS],
  'POST /topics/:name/records': [
    'produce',
    'Stores records.',
    listOf(whole({ partition: INTEGER, offset: LONG })),
  ],
  'POST /topics/:name/records/wait': ['waitForRecords', 'Waits for matching records.', RECORDS],
  'POST /topics/:name/consumers/wait': ['waitForConsumer', 'Waits until a record would be read.'],
  'POST /groups/:name/wait': ['waitForGroup', 'Waits for a state of the group.', ref('Group')],
  'POST /groups/:name/caught-up': ['caughtUp', 'Waits until the group has no lag.'],
  'GET /groups/:name/offsets': [
    'groupOffsets',
    'Returns the committed offsets of the group.',
    listOf(ref('Offset')),
  ],
  'POST /groups/:name/offsets': [
    'setGroupOffsets',
    'Moves the offsets of a group without members.',
  ],
  'GET /groups/:name/coordinator': [
    'coordinatorOf',
    'Returns the node that coordinates the group.',
    ref('Node'),
  ],
  'GET /snapshots': [
    'listSnapshots',
    'Lists snapshots.',
    listOf(whole({ name: TEXT, bytes: LONG })),
  ],
  'POST /snapshots': ['takeSnapshot', 'Saves all data under a name.'],
  'POST /snapshots/:name/restore': ['restoreSnapshot', 'Replaces all data with a snapshot.'],
  'DELETE /snapshots/:name': ['removeSnapshot', 'Removes a snapshot.'],
  'GET /nodes': ['listNodes', 'Lists the nodes.', listOf(ref('Node'))],
  'GET /faults': ['listFaults', 'Lists the faults that have fired.', listOf(ref('FiredFault'))],
  'DELETE /faults': ['clearFaults', 'Removes all fault rules.'],
  'POST /faults': ['addFault', 'Adds a fault rule.', whole({ rule: INTEGER })],
  'POST /faults/:name/wait': ['waitForFault', 'Waits until the rule of this number has fired.'],
  'GET /findings': [
    'getFindings',
    'Returns the report of --check.',
    whole({ findings: listOf(ref('Finding')), notes: TEXTS, untested: TEXTS }),
  ],
  'GET /chaos': ['getChaos', 'Returns the report of --chaos.', ref('Chaos')],
  'GET /recorder': ['getRecorder', 'Returns the last requests, as lines of JSON.', TEXT],
  'DELETE /recorder': ['clearRecorder', 'Forgets the recorded requests.'],
  'POST /calls': [
    'call',
    'Serves connectBroker, and is not meant for other callers.',
    object({ result: {}, error: whole({ name: TEXT, message: TEXT }) }),
  ],
  ...Object.fromEntries(
    NODE_ACTIONS.map((it) => [
      `POST /nodes/:name/${it}`,
      [`${it}Node`, `Acts like ottla cluster ${it}.`],
    ]),
  ),
}

const ERRORS = {
  400: jsonAnswer('The request is wrong, or exceeds a limit.'),
  404: jsonAnswer('The topic, partition or broker does not exist.'),
  409: jsonAnswer("A wait has timed out, or the broker's state forbids the request."),
  default: jsonAnswer('Another error.'),
}

export function adminDocument(routes: readonly Route[]): object {
  const paths: Record<string, object> = {}
  for (const route of routes) {
    const path = route.path.replace(/:(\w+)/g, '{$1}')
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(route) }
  }
  const securitySchemes = {
    basic: { type: 'http', scheme: 'basic' },
    bearer: { type: 'http', scheme: 'bearer' },
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Ottla admin port', version, description: 'Controls a broker in tests.' },
    servers: [{ url: '/' }],
    security: [{ basic: [] }, { bearer: [] }, {}],
    paths,
    components: { securitySchemes, schemas: SCHEMAS },
  }
}

function operationOf({ method, path, fields }: Route): object {
  const short = path.replace('/v1/test', '').replace('/brokers/:broker/', '/')
  const [id, summary, schema = object({})] = OPERATIONS[`${method} ${short}`]!
  const schemas = 'quietMs' in fields ? FIELDS_OF_WAITING : FIELDS
  const given = Object.keys(fields).map((name) => [name, schemas[name]!] as const)
  const needed = Object.keys(fields).filter((name) => fields[name]?.isRequired)
  const inQuery =
    method === 'GET' ? given.map(([name, schema]) => ({ name, in: 'query', schema })) : []
  const body = jsonContent(object(Object.fromEntries(given), ...needed))
  const content = { [schema === TEXT ? 'text/plain' : 'application/json']: { schema } }
  return {
    operationId: path.includes('/:broker/') ? `${id}OfBroker` : id,
    summary,
    parameters: [...(path.match(/:\w+/g) ?? []).map((it) => inPath(it.slice(1))), ...inQuery],
    ...(given.length > inQuery.length && { requestBody: { required: needed.length > 0, ...body } }),
    responses: { [id === 'addBroker' ? 201 : 200]: { description: 'Done.', content }, ...ERRORS },
  }
}
