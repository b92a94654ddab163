import { tmpdir } from 'node:os'
import { pathToFileURL } from 'node:url'
import { LOGGED_OUT } from '../../../src/services/console/data.ts'
import { PRIVATE } from '../callers.ts'
import { type Door, served } from '../door.ts'
import { HttpDoor, type HttpRow, portOf } from '../http.ts'

const SCHEMA = { schema: '{"type":"record","name":"R","fields":[]}' }
const TAGS = { metadata: { properties: { a: 'b' } } }

/** The topic of these rights is that of the schemas. */
const IN_CONTEXT: HttpRow[] = [
  ['GET /v1/metadata/id', 'read'],
  ['GET /v1/metadata/version', 'read'],
  ['GET /schemas/types', 'read'],
  ['GET /schemas', 'read'],
  ['GET /schemas/ids/:id', 'read'],
  ['GET /schemas/ids/:id/schema', 'read'],
  ['GET /schemas/ids/:id/subjects', 'read'],
  ['GET /schemas/ids/:id/versions', 'read'],
  ['GET /schemas/guids/:guid', 'read'],
  ['GET /schemas/guids/:guid/ids', 'read'],
  ['GET /subjects', 'read'],
  ['POST /subjects/:subject', 'read', SCHEMA],
  ['GET /subjects/:subject/metadata?key=a&value=b', 'read'],
  ['GET /subjects/:subject/versions', 'read'],
  ['GET /subjects/:subject/versions/:version', 'read'],
  ['GET /subjects/:subject/versions/:version/schema', 'read'],
  ['GET /subjects/:subject/versions/:version/referencedby', 'read'],
  ['POST /compatibility/subjects/:subject/versions', 'read', SCHEMA],
  ['POST /compatibility/subjects/:subject/versions/:version', 'read', SCHEMA],
  ['POST /subjects/:subject/versions', 'topic', SCHEMA],
  ['POST /subjects/:subject/versions/:version/tags', 'topic', TAGS, { served: 422 }],
  ...['', '/:subject'].flatMap((subject): HttpRow[] => [
    [`PUT /config${subject}`, 'topic', { compatibility: 'NONE' }],
    [`GET /config${subject}?defaultToGlobal=true`, 'read'],
    [`DELETE /config${subject}`, 'topic'],
    [`PUT /mode${subject}`, 'topic', { mode: 'READWRITE' }],
    [`GET /mode${subject}?defaultToGlobal=true`, 'read'],
    [`DELETE /mode${subject}`, 'topic'],
  ]),
  ['DELETE /subjects/:subject/versions/:version', 'topic'],
  ['DELETE /subjects/:subject', 'topic'],
]

const ofRegistry = new HttpDoor('the schema registry', { ids: '1', guids: '$guid', contexts: '.c' })

export const registry: Door = {
  name: 'registry',
  namesAnyTopic: false,
  prepare: async (visit) => {
    for (const context of ['', '/contexts/.c']) {
      const route = `POST ${context}/subjects/$id/versions`
      visit.values['guid'] = (await served(ofRegistry.send(visit, route, SCHEMA))).guid
      await served(ofRegistry.send(visit, route, { ...SCHEMA, ...TAGS }))
    }
  },
  ...ofRegistry.with([
    ['GET /', 'read'],
    ['POST /', 'read'],
    ['GET /contexts', 'read'],
    ...IN_CONTEXT,
    ...IN_CONTEXT.map(
      ([route, ...rest]): HttpRow => [route.replace(' ', ' /contexts/:context'), ...rest],
    ),
    // The context is not empty.
    ['DELETE /contexts/:context', 'topic', undefined, { served: 422 }],
  ]),
}

const SELECT = { sql: 'SELECT * FROM "$topic"' }
const script = (from: string, to: string) => ({
  sql: `CREATE TABLE "${from}" (n STRING); INSERT INTO "${to}" SELECT n FROM "${from}";`,
})
const NO_TOPIC = { refused: /^4\d\d .*(no topic|does not exist)/ }
const QUERY = 'shared'
const ofSql = new HttpDoor('the SQL service', { queries: QUERY })

export const sql: Door = {
  name: 'sql',
  namesAnyTopic: true,
  without: ['operator'],
  // Each check of a script starts a process, so all callers share one query of the super user.
  prepare: async (visit) => {
    if (visit.id !== `${PRIVATE}-sql`) return
    await served(ofSql.send(visit, 'PUT /queries/:name', script('$topic', '$id-out')))
    await served(ofSql.send(visit, 'POST /queries/:name/stop'))
  },
  ...ofSql.with([
    ['GET /queries/:name', 'cluster'],
    ['POST /queries/:name/start', 'cluster'],
    ['POST /queries/:name/stop', 'cluster'],
    ['POST /sql', 'read', SELECT, NO_TOPIC],
    [
      'PUT /queries/:name',
      'read topic',
      script('$topic', '$id-out'),
      { at: '/queries/$id-$user', ...NO_TOPIC },
    ],
    [
      'POST /queries/:name/stop (of the caller)',
      'read topic',
      undefined,
      { at: '/queries/$id-$user/stop' },
    ],
    ['GET /queries', 'list'],
    ['POST /queries/:name/accept', 'cluster'],
    ['POST /queries/:name/adopt', 'cluster'],
    ['DELETE /queries/:name', 'cluster'],
  ]),
}

const sink = (topics: string) => ({
  'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
  'store.url': `${pathToFileURL(tmpdir())}/ottla-never-written`,
  'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
  'flush.size': '1000000',
  topics,
})
const stopped = (name: string, topics: string) => ({
  name,
  config: sink(topics),
  initial_state: 'STOPPED',
})
const OFFSET = {
  partition: { kafka_topic: '$input', kafka_partition: 0 },
  offset: { kafka_offset: 1 },
}
const ofConnect = new HttpDoor('the Connect service', {
  'connector-plugins': 'S3SinkConnector',
  loggers: 'root',
})

export const connect: Door = {
  name: 'connect',
  namesAnyTopic: true,
  prepare: async (visit) => {
    // Not even a super user's connector reads a topic of services.
    visit.values['input'] = visit.topic.startsWith('_') ? `${PRIVATE}-connect` : visit.topic
    await served(ofConnect.send(visit, 'POST /connectors', stopped('$id', '$input')))
  },
  ...ofConnect.with([
    ['GET /health', 'open'],
    ['GET /', 'login'],
    ['GET /connector-plugins', 'login'],
    ['GET /connector-plugins/:name/config', 'login'],
    ['PUT /connector-plugins/:name/config/validate', 'cluster', sink('$topic')],
    ['GET /admin/loggers', 'login'],
    ['GET /admin/loggers/:name', 'login'],
    ['PUT /admin/loggers/:name', 'cluster', { level: 'INFO' }],
    ['GET /connectors?expand=info&expand=status', 'list'],
    ['POST /connectors', 'cluster read', stopped('$id-$user', '$topic')],
    ['GET /connectors/:name', 'cluster'],
    ['GET /connectors/:name/config', 'cluster'],
    [
      'PUT /connectors/:name/config',
      'cluster read',
      sink('$topic'),
      { refused: /^409 .*another user/ },
    ],
    ['PATCH /connectors/:name/config', 'cluster read', { topics: '$topic' }],
    ['GET /connectors/:name/tasks', 'cluster'],
    ['GET /connectors/:name/status', 'cluster'],
    // A connector that the caller may not see has none, like one that does not exist.
    ['GET /connectors/:name/topics', 'login'],
    ['PUT /connectors/:name/topics/reset', 'cluster'],
    ['GET /connectors/:name/offsets', 'cluster'],
    ['PATCH /connectors/:name/offsets', 'cluster', { offsets: [OFFSET] }],
    ['DELETE /connectors/:name/offsets', 'cluster'],
    ['PUT /connectors/:name/pause', 'cluster'],
    ['GET /connectors/:name/tasks/:task/status', 'cluster'],
    ['POST /connectors/:name/tasks/:task/restart', 'cluster'],
    ['POST /connectors/:name/restart', 'cluster'],
    ['PUT /connectors/:name/resume', 'cluster'],
    ['PUT /connectors/:name/stop', 'cluster'],
    ['POST /connectors/:name/accept', 'cluster'],
    // The connector is a sink.
    ['POST /connectors/:name/snapshot', 'cluster', undefined, { served: 400 }],
    ['POST /connectors/:name/adopt', 'cluster'],
    ['DELETE /connectors/:name', 'cluster'],
  ]),
}

const PLACE = { topic: '$topic', partition: 0, offset: 1 }
/** The topic has no index of keys. */
const NO_INDEX = { served: 400 }
const SETTING = { name: 'retention.ms', value: '86400000' }
const ACL = {
  ...{ principal: 'User:$id-$user', host: '*', isAllowed: true, operation: 'read' },
  ...{ resourceType: 'topic', resourceName: 'unused', isPrefix: false },
}
const CONFIG = { config: JSON.stringify(sink('$topic')) }
const webhook = (name: string) => ({ name, topic: '$topic', url: '$receiver' })
const ofConsole = new HttpDoor('the console')
const EDITED = script(`${PRIVATE}-console`, `${PRIVATE}-console-out`)
const AS_LOGGED_OUT = `Basic ${btoa(`${LOGGED_OUT.user}:${LOGGED_OUT.password}`)}`
const ofEdited = new HttpDoor('the SQL service', { queries: 'edited' })

/** It lists the queries and connectors that the doors before it have left. */
export const webConsole: Door = {
  name: 'console',
  namesAnyTopic: true,
  prepare: async (visit) => {
    await served(ofRegistry.send(visit, 'POST /subjects/$id/versions', SCHEMA))
    const input = visit.topic.startsWith('_') ? `${PRIVATE}-console` : visit.topic
    await served(ofConnect.send(visit, 'POST /connectors', stopped('$id', input)))
    await served(ofEdited.send(visit, 'PUT /queries/:name', EDITED))
    await served(ofEdited.send(visit, 'POST /queries/:name/stop'))
    visit.values['receiver'] = `${portOf(visit.node, 'the metrics port').url}/livez`
    await served(ofConsole.send(visit, 'POST /api/webhooks', webhook('$id')))
  },
  ...ofConsole.with([
    ['GET /', 'login'],
    ['GET /logout', 'open', undefined, { headers: { authorization: AS_LOGGED_OUT } }],
    ['GET /api/session', 'login'],
    ['GET /api/cluster', 'login'],
    ['GET /api/sql', 'login'],
    ['GET /api/overview', 'login'],
    ['GET /api/traffic', 'login'],
    ['GET /api/alerts', 'login'],
    ['GET /api/kinesis', 'list'],
    ['GET /api/pubsub', 'login'],
    ['GET /api/mqtt/clients', 'cluster'],
    ['GET /api/mqtt/devices', 'cluster'],
    ['GET /api/acls', 'cluster'],
    ['POST /api/acls', 'cluster', ACL],
    ['DELETE /api/acls', 'cluster', ACL],
    ['GET /api/topics', 'list'],
    ['GET /api/groups', 'list'],
    ['GET /api/queries', 'list'],
    ['POST /api/queries/:name', 'cluster', EDITED, { at: '/api/queries/edited' }],
    ['POST /api/queries/:name/start', 'cluster', {}, { at: '/api/queries/edited/start' }],
    ['POST /api/queries/:name/stop', 'cluster', {}, { at: '/api/queries/edited/stop' }],
    [
      'POST /api/queries',
      'read topic',
      { name: '$id-$user', ...script('$topic', '$id-out') },
      { without: ['operator'], ...NO_TOPIC },
    ],
    [
      'DELETE /api/queries/:name',
      'read topic',
      undefined,
      { at: '/api/queries/$id-$user', without: ['operator'] },
    ],
    ['GET /api/connectors', 'list'],
    ['GET /api/schemas', 'schemas'],
    ['GET /api/schemas/:name', 'schemas'],
    ['GET /api/schemas/:name/:version', 'schemas'],
    ['GET /api/schemas/:name/:version/sample', 'schemas'],
    [
      'GET /api/topic-sizes?topic=$topic',
      'describe',
      undefined,
      { refused: /^200 \[{"name":"[\w-]+"}\]/ },
    ],
    ['GET /api/topics/:name', 'describe'],
    ['GET /api/topics/:name/groups', 'describe'],
    ['GET /api/topics/:name/clients', 'describe'],
    ['GET /api/topics/:name/rate', 'describe'],
    ['GET /api/topics/:name/trim?to=latest', 'describe'],
    ['GET /api/topics/:name/records', 'read'],
    ['GET /api/topics/:name/records/:partition/:offset', 'read'],
    ['GET /api/topics/:name/records/:partition/:offset/copy', 'read'],
    ['GET /api/topics/:name/key?key=k', 'read', undefined, NO_INDEX],
    ['GET /api/topics/:name/export', 'read'],
    ['GET /api/topics/:name/export-size', 'read'],
    ['GET /api/topics/:name/analysis', 'read'],
    ['GET /api/topics/:name/redrive', 'read'],
    ['POST /api/sql', 'read', SELECT, { without: ['reader', 'wildcard', 'operator'], ...NO_TOPIC }],
    ['GET /api/webhooks', 'cluster'],
    ['POST /api/webhooks', 'cluster read', webhook('$id-$user')],
    ['GET /api/webhooks/:name', 'cluster describe'],
    ['POST /api/webhooks/:name', 'cluster read', { url: '$receiver' }],
    ['POST /api/webhooks/:name/pause', 'cluster describe'],
    ['POST /api/webhooks/:name/resume', 'cluster read'],
    ['POST /api/webhooks/:name/retry', 'cluster read'],
    ['POST /api/webhooks/:name/redrive', 'cluster read'],
    ['DELETE /api/webhooks/:name', 'cluster describe'],
    ['GET /api/connectors/:name/config', 'cluster'],
    ['POST /api/connectors/:name/config', 'cluster read', CONFIG],
    ['POST /api/connectors/:name/pause', 'cluster'],
    ['POST /api/connectors/:name/restart', 'cluster'],
    ['POST /api/connectors/:name/resume', 'cluster'],
    ['DELETE /api/connectors/:name', 'cluster'],
    ['POST /api/connectors', 'cluster read', { name: '$id', ...CONFIG }],
    ['POST /api/schemas', 'schemas manage', { name: '$id-new', ...SCHEMA }],
    ['POST /api/schemas/:name', 'schemas manage', { compatibility: 'NONE' }],
    ['DELETE /api/schemas/:name', 'schemas manage', undefined, { at: '/api/schemas/$id-new' }],
    [
      'DELETE /api/connectors/:name (the new one)',
      'cluster read',
      undefined,
      { without: ['operator'] },
    ],
    ['GET /api/groups/:name', 'group'],
    ['GET /api/groups/:name/reset?to=latest&topic=$topic', 'group describe'],
    ['POST /api/groups/:name/reset', 'group read', { offsets: [PLACE] }],
    ['POST /api/groups/:name/skip', 'group read', { ...PLACE, offset: 0 }, { served: 409 }],
    ['DELETE /api/groups/:name', 'manage', undefined, { at: '/api/groups/$id-none', served: 404 }],
    ['POST /api/topics/:name/records', 'topic', { value: 'a', headers: [] }],
    ['POST /api/topics/:name/records/:partition/:offset/resend', 'read topic', {}],
    ['POST /api/topics/:name/redrive', 'read topic', { topics: [{ name: '$topic' }] }],
    ['GET /api/topics/:name/settings?setting=retention.ms&value=1d', 'topic'],
    ['POST /api/topics/:name/settings', 'topic', { settings: [SETTING] }],
    ['POST /api/topics/:name/partitions', 'topic', { partitions: 2 }],
    ['POST /api/topics/:name/trim', 'topic', { offsets: [PLACE] }],
    ['DELETE /api/topics/:name', 'topic'],
    ['POST /api/topics', 'topic', { name: '$topic', settings: [] }],
  ]),
}
