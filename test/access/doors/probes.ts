import { NODE_ACTIONS } from '../../../src/launch/node-actions.ts'
import { type Door, served } from '../door.ts'
import { HttpDoor, type HttpRow } from '../http.ts'

const PROBES: HttpRow[] = [['GET /v1/status/ready', 'open']]

export const metrics: Door = {
  name: 'metrics',
  namesAnyTopic: false,
  ...new HttpDoor('the metrics port').with([
    ...PROBES,
    ['GET /readyz/caught-up', 'open'],
    ['GET /metrics', 'open'],
  ]),
}

const OF_BROKER: HttpRow[] = [
  ['GET /clock', 'cluster'],
  ['POST /clock/freeze', 'cluster'],
  ['POST /clock/advance', 'cluster', { duration: '1ms' }],
  ['POST /clock/resume', 'cluster'],
  ['POST /clock/reset', 'cluster'],
  ['POST /topics', 'cluster', { topics: ['$topic'] }],
  ['POST /topics/:name/records', 'cluster', { records: ['a'] }],
  ['GET /topics/:name/records', 'cluster'],
  ['POST /topics/:name/records/wait', 'cluster'],
  [
    'POST /topics/:name/consumers/wait',
    'cluster',
    { timeoutMs: 1, partition: 99 },
    { served: 404 },
  ],
  ['DELETE /records', 'cluster', { keep: ['none'] }, { served: 404 }],
  ['POST /idle/wait', 'cluster', { topics: ['none'], quietMs: 0 }, { served: 404 }],
  ['POST /groups/:name/wait', 'cluster', { state: 'Dead' }],
  ['POST /groups/:name/caught-up', 'cluster', { timeoutMs: 1 }, { served: 409 }],
  ['GET /groups/:name/offsets', 'cluster'],
  ['POST /groups/:name/offsets', 'cluster', { offsets: [] }],
  ['GET /groups/:name/coordinator', 'cluster'],
  [
    'POST /faults',
    'cluster',
    { api: 'Produce', clientId: 'none', action: { error: 'REQUEST_TIMED_OUT' } },
  ],
  ['POST /faults/:name/wait', 'cluster', undefined, { served: 400 }],
  ['GET /faults', 'cluster'],
  ['DELETE /faults', 'cluster'],
  // The node has neither a check nor chaos.
  ['GET /findings', 'cluster', undefined, { served: 400 }],
  ['GET /chaos', 'cluster', undefined, { served: 400 }],
  ['POST /calls', 'cluster', { name: 'describe' }],
  ['GET /recorder', 'cluster'],
  ['DELETE /recorder', 'cluster'],
  ['POST /snapshots', 'cluster', { name: '$id' }],
  ['GET /snapshots', 'cluster'],
  // The broker of `ottla serve` cannot be restored.
  ['POST /snapshots/:name/restore', 'cluster', undefined, { served: 409 }],
  ['DELETE /snapshots/:name', 'cluster'],
  ['GET /nodes', 'cluster'],
  // No node has this id, so that the one under test keeps running.
  ...NODE_ACTIONS.map(
    (action): HttpRow => [`POST /nodes/:name/${action}`, 'cluster', undefined, { served: 409 }],
  ),
  ['POST /reset', 'cluster'],
]

const below = (prefix: string) =>
  OF_BROKER.map(([route, ...rest]): HttpRow => [route.replace(' ', ` ${prefix}`), ...rest])
const port = new HttpDoor('the admin port', { brokers: '$broker', groups: 'none', nodes: '999' })

export const admin: Door = {
  name: 'admin',
  namesAnyTopic: false,
  prepare: async (visit) => {
    visit.values['broker'] = (await served(port.send(visit, 'POST /v1/test/brokers'))).id
  },
  ...port.with([
    ...PROBES,
    ['GET /openapi.json', 'open'],
    ['GET /v1/test/brokers', 'cluster'],
    ['POST /v1/test/brokers', 'cluster'],
    ...below('/v1/test/brokers/:broker'),
    ['DELETE /v1/test/brokers/:broker', 'cluster'],
    ...below('/v1/test'),
  ]),
}
