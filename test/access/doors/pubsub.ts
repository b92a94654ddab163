import http2 from 'node:http2'
import { frameOf } from '../../../src/gateways/pubsub/grpc/frames.ts'
import { typeOf } from '../../../src/gateways/pubsub/messages/types.ts'
import {
  type MethodName,
  OWN_SIGNATURES,
  REFUSED,
  SIGNATURES,
} from '../../../src/gateways/pubsub/methods.ts'
import { readMessage } from '../../../src/gateways/pubsub/rest/read-message.ts'
import { CODES } from '../../../src/gateways/pubsub/status.ts'
import type { Needs } from '../callers.ts'
import { type Answer, type Door, filled, type Row, served, type Visit } from '../door.ts'
import { answerOf, HttpDoor, headersOf, portOf } from '../http.ts'

const METHODS = { ...SIGNATURES, ...OWN_SIGNATURES }

const project = 'projects/default'
const topic = `${project}/topics/$topic`
const subscription = `${project}/subscriptions/$id-sub`
const pushed = `${subscription}-pushed`
const snapshot = `${project}/snapshots/$id-snap`
/** For ACLs it is a topic of this name. */
const name = `${project}/schemas/$topic`
const schema = { type: 'AVRO', definition: '{"type":"record","name":"R","fields":[]}' }
const LABELS = { labels: { a: 'b' } }
const PUSH = { pushConfig: { pushEndpoint: '$receiver' } }
const ACKS = { subscription, ackIds: ['$ack'] }

/** With the route of REST, if there is one, and the request as JSON. */
const ROWS: (readonly [MethodName | `${MethodName} (${string})`, Needs, rest: string, object])[] = [
  ['ListTopics', 'list', `GET ${project}/topics`, { project }],
  ['ListSubscriptions', 'list', `GET ${project}/subscriptions`, { project }],
  ['ListSnapshots', 'list', `GET ${project}/snapshots`, { project }],
  ['ListSchemas', 'list', `GET ${project}/schemas`, { parent: project }],
  ['GetTopic', 'describe', `GET ${topic}`, { topic }],
  ['ListTopicSubscriptions', 'describe', `GET ${topic}/subscriptions`, { topic }],
  ['ListTopicSnapshots', 'describe', `GET ${topic}/snapshots`, { topic }],
  [
    'UpdateTopic',
    'topic',
    `PATCH ${topic}`,
    { topic: { name: topic, ...LABELS }, updateMask: 'labels' },
  ],
  ['Publish', 'topic', `POST ${topic}:publish`, { topic, messages: [{ data: 'YQ==' }] }],
  [
    'CreateSubscription',
    'group read',
    `PUT ${subscription}-$user`,
    { name: `${subscription}-$user`, topic },
  ],
  [
    'CreateSubscription (push)',
    'cluster group read',
    `PUT ${subscription}-push`,
    { name: `${subscription}-push`, topic, ...PUSH },
  ],
  ['GetSubscription', 'group', `GET ${subscription}`, { subscription }],
  [
    'UpdateSubscription',
    'manage read',
    `PATCH ${subscription}`,
    { subscription: { name: subscription, ...LABELS }, updateMask: 'labels' },
  ],
  [
    'Pull',
    'group read',
    `POST ${subscription}:pull`,
    { subscription, maxMessages: 1, returnImmediately: true },
  ],
  ['StreamingPull', 'group read', '', { subscription, streamAckDeadlineSeconds: 10 }],
  [
    'ModifyAckDeadline',
    'group read',
    `POST ${subscription}:modifyAckDeadline`,
    { ackDeadlineSeconds: 10, ...ACKS },
  ],
  ['Acknowledge', 'group read', `POST ${subscription}:acknowledge`, ACKS],
  [
    'CreateSnapshot',
    'group read',
    `PUT ${snapshot}-$user`,
    { name: `${snapshot}-$user`, subscription },
  ],
  ['GetSnapshot', 'group', `GET ${snapshot}`, { snapshot }],
  [
    'UpdateSnapshot',
    'group',
    `PATCH ${snapshot}`,
    { snapshot: { name: snapshot, ...LABELS }, updateMask: 'labels' },
  ],
  ['Seek', 'group read', `POST ${subscription}:seek`, { subscription, snapshot }],
  ['DeleteSnapshot', 'manage', `DELETE ${snapshot}`, { snapshot }],
  [
    'ModifyPushConfig',
    'cluster manage read',
    `POST ${subscription}:modifyPushConfig`,
    { subscription, ...PUSH },
  ],
  ['ListSubscriptionOwners', 'list', `GET ${project}/owners`, { project }],
  ['AdoptSubscription', 'manage read', `POST ${subscription}:adopt`, { subscription }],
  [
    'AdoptSubscription (push)',
    'cluster manage read',
    `POST ${pushed}:adopt`,
    { subscription: pushed },
  ],
  ['DetachSubscription', 'topic', `POST ${subscription}:detach`, { subscription }],
  ['DeleteSubscription', 'manage', `DELETE ${subscription}`, { subscription }],
  ['ValidateSchema', 'login', `POST ${project}/schemas:validate`, { parent: project, schema }],
  [
    'ValidateMessage',
    'describe',
    `POST ${project}/schemas:validateMessage`,
    { parent: project, name, message: 'e30=', encoding: 'JSON' },
  ],
  ['GetSchema', 'describe', `GET ${name}`, { name }],
  ['ListSchemaRevisions', 'describe', `GET ${name}:listRevisions`, { name }],
  ['CommitSchema', 'topic', `POST ${name}:commit`, { name, schema }],
  ['RollbackSchema', 'topic', `POST ${name}:rollback`, { name, revisionId: '$revision' }],
  [
    'DeleteSchemaRevision',
    'topic',
    `DELETE ${name}@$revision:deleteRevision`,
    { name: `${name}@$revision` },
  ],
  ['DeleteSchema', 'topic', `DELETE ${name}`, { name }],
  [
    'CreateSchema',
    'topic',
    `POST ${project}/schemas?schemaId=$topic`,
    { parent: project, schemaId: '$topic', schema },
  ],
  ['DeleteTopic', 'topic', `DELETE ${topic}`, { topic }],
  ['CreateTopic', 'topic', `PUT ${topic}`, { name: topic }],
]

const port = new HttpDoor('the Pub/Sub gateway')

type Send = (visit: Visit, method: MethodName, request: object, route: string) => Promise<Answer>

const byRest: Send = (visit, method, request, route) => {
  if (route === '') return byGrpc(visit, method, request, route)
  const body = method === 'CreateSchema' ? schema : request
  return port.send(visit, route.replace(' ', ' /v1/'), /^P/.test(route) ? body : undefined)
}

const byGrpc: Send = (visit, method, request) => {
  const [service, type] = METHODS[method]
  const message = readMessage(typeOf(type), JSON.parse(filled(JSON.stringify(request), visit)))
  return callGrpc(visit, `/${service}/${method}`, frameOf(type, message))
}

async function callGrpc(visit: Visit, path: string, frame: Buffer): Promise<Answer> {
  const session = http2.connect(portOf(visit.node, port.api).url)
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  const stream = session.request({ ...headers, ...headersOf(visit) })
  const fields: Record<string, unknown> = {}
  for (const event of ['response', 'trailers'])
    stream.on(event, (more) => Object.assign(fields, more))
  const body = Buffer.concat(await stream.end(frame).toArray()).toString('latin1')
  session.destroy()
  const code = Object.values(CODES).find(({ number }) => String(number) === fields['grpc-status'])
  const status = fields['grpc-status'] === '0' ? 200 : (code?.httpStatus ?? 500)
  return answerOf(status, body + (fields['grpc-message'] ?? ''), { served: 501 })
}

function door(
  name: string,
  send: Send,
  ofIam: (visit: Visit, method: string) => Promise<Answer>,
): Door {
  return {
    name,
    api: port.api,
    // An id begins with a letter.
    namesAnyTopic: false,
    operations: (node) => [
      ...portOf(node, port.api).routes.filter((route) => !route.endsWith('/*path')),
      ...Object.keys(METHODS),
      ...REFUSED,
    ],
    rows: [
      ...port.healthRows(),
      port.row(['GET /', 'open']),
      ...ROWS.map(([operation, needs, route, request]): Row => {
        const method = operation.split(' ')[0] as MethodName
        return { operation, needs, send: (visit) => send(visit, method, request, route) }
      }),
      // They are refused to everybody alike.
      ...['GetIamPolicy', 'SetIamPolicy', 'TestIamPermissions'].map(
        (operation): Row => ({
          operation,
          needs: 'open',
          send: (visit) => ofIam(visit, operation),
        }),
      ),
    ],
    prepare: async (visit) => {
      const ask = (route: string, body: object) =>
        served(port.send(visit, route.replace(' ', ' /v1/'), body))
      await ask(`PUT ${subscription}`, { topic })
      await ask(`PUT ${snapshot}`, { subscription })
      await ask(`POST ${topic}:publish`, { messages: [{ data: 'YQ==' }] })
      const { receivedMessages } = await ask(`POST ${subscription}:pull`, { maxMessages: 1 })
      const { revisionId } = await ask(`POST ${project}/schemas?schemaId=$topic`, schema)
      const receiver = `${portOf(visit.node, 'the metrics port').url}/livez`
      Object.assign(visit.values, {
        ack: receivedMessages[0].ackId,
        revision: revisionId,
        receiver,
      })
      await ask(`PUT ${pushed}`, { topic, ...PUSH })
    },
  }
}

export const pubsubGrpc = door('grpc', byGrpc, (visit, method) =>
  callGrpc(visit, `/google.iam.v1.IAMPolicy/${method}`, Buffer.alloc(5)),
)

export const pubsubRest = door('rest', byRest, (visit, method) => {
  const verb = method.replace(/^./, (first) => first.toLowerCase())
  return port.send(visit, `POST /v1/${topic}:${verb}`, {}, { served: 501 })
})
