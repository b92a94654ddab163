import type { Offers } from '../offers.ts'
import { aclsData, addAcl, removeAcl } from './acls.ts'
import { serviceAlerts } from './alerts.ts'
import { analysisData } from './analysis.ts'
import { clusterData } from './brokers.ts'
import { connectorsData } from './connectors.ts'
import { exportRecords, exportSize } from './export.ts'
import { deleteGroup } from './group-deletion.ts'
import { groupDetails, groupsData, groupsOfTopic } from './groups.ts'
import { keyHistory } from './key-history.ts'
import { changeAction, connectorConfig, listView, webhookData } from './offered.ts'
import { planReset, resetOffsets } from './offset-reset.ts'
import { overviewData } from './overview.ts'
import { rateData } from './rate.ts'
import { copyData } from './record-copy.ts'
import { skipRecord } from './record-skip.ts'
import { oneRecord, pageOfRecords } from './records.ts'
import { planRedrive, redrive } from './redrive.ts'
import type { Action, View } from './request.ts'
import { sampleData, schemaData, subjectDetails, subjectsData } from './schemas.ts'
import { produce, resend } from './sending.ts'
import { queriesData, runSql, sqlData } from './sql.ts'
import {
  addPartitions,
  configure,
  create,
  planSetting,
  planTrim,
  remove,
  trim,
} from './topic-changes.ts'
import { topicClients } from './topic-clients.ts'
import { topicDetails, topicSizes, topicsData } from './topics.ts'
import { trafficData } from './traffic.ts'

export interface PageRow {
  /** The page is at `#/NAME`, and `page/pages/NAME.tsx` exports it as `Page`. */
  readonly name: string
  readonly title: string
  /** The service without which the navigation has the page under "Other services". */
  readonly service?: keyof Offers
  /** Whether the page reads its service's topic, and so has its tab in `ottla console`. */
  readonly worksAlone?: boolean
  /** The routes that only read. Their paths, like those of `actions`, are below `/api/`. */
  readonly views: readonly View[]
  readonly actions?: readonly Action[]
}

/** All pages, in the order of the navigation, with their routes. */
export const PAGES: readonly PageRow[] = [
  {
    name: 'overview',
    title: 'Overview',
    views: [
      ['overview', overviewData],
      ['traffic', trafficData],
      ['alerts', serviceAlerts],
    ],
  },
  {
    name: 'topics',
    title: 'Topics',
    views: [
      ['topics', topicsData],
      ['topic-sizes', topicSizes],
      ['topics/:name', topicDetails],
      ['topics/:name/records', pageOfRecords],
      ['topics/:name/records/:partition/:offset', oneRecord],
      ['topics/:name/records/:partition/:offset/copy', copyData],
      ['topics/:name/key', keyHistory],
      ['topics/:name/export', exportRecords],
      ['topics/:name/export-size', exportSize],
      ['topics/:name/analysis', analysisData],
      ['topics/:name/groups', groupsOfTopic],
      ['topics/:name/clients', topicClients],
      ['topics/:name/rate', rateData],
      ['topics/:name/redrive', planRedrive],
      ['topics/:name/trim', planTrim],
      ['topics/:name/settings', planSetting],
    ],
    actions: [
      ['POST', 'topics', 'create a topic', create],
      ['DELETE', 'topics/:name', 'delete a topic', remove],
      ['POST', 'topics/:name/settings', 'configure a topic', configure],
      ['POST', 'topics/:name/partitions', 'add partitions', addPartitions],
      ['POST', 'topics/:name/trim', 'trim a topic', trim],
      ['POST', 'topics/:name/records', 'produce a record', produce],
      ['POST', 'topics/:name/records/:partition/:offset/resend', 'resend a record', resend],
      ['POST', 'topics/:name/redrive', 'redrive dead letters', redrive],
    ],
  },
  {
    name: 'groups',
    title: 'Groups',
    views: [
      ['groups', groupsData],
      ['groups/:name', groupDetails],
      ['groups/:name/reset', planReset],
    ],
    actions: [
      ['POST', 'groups/:name/reset', 'reset offsets', resetOffsets],
      ['POST', 'groups/:name/skip', 'skip a record', skipRecord],
      ['DELETE', 'groups/:name', 'delete a group', deleteGroup],
    ],
  },
  {
    name: 'sql',
    title: 'SQL',
    views: [
      ['sql', sqlData],
      ['sql', runSql, 'POST'],
      ['queries', queriesData],
    ],
    actions: [
      ['POST', 'queries', 'create a query', changeAction('sql', 'create')],
      ['POST', 'queries/:name', 'replace a query', changeAction('sql', 'replace')],
      ['POST', 'queries/:name/stop', 'stop a query', changeAction('sql', 'stop')],
      ['POST', 'queries/:name/start', 'start a query', changeAction('sql', 'start')],
      ['DELETE', 'queries/:name', 'delete a query', changeAction('sql', 'delete')],
    ],
  },
  {
    name: 'connectors',
    title: 'Connectors',
    service: 'connect',
    worksAlone: true,
    views: [
      ['connectors', connectorsData],
      ['connectors/:name/config', connectorConfig],
    ],
    actions: [
      ['POST', 'connectors', 'create a connector', changeAction('connect', 'create')],
      ['POST', 'connectors/:name/config', 'configure a connector', changeAction('connect', 'edit')],
      ['POST', 'connectors/:name/pause', 'pause a connector', changeAction('connect', 'pause')],
      ['POST', 'connectors/:name/resume', 'resume a connector', changeAction('connect', 'resume')],
      [
        'POST',
        'connectors/:name/restart',
        'restart a connector',
        changeAction('connect', 'restart'),
      ],
      ['DELETE', 'connectors/:name', 'delete a connector', changeAction('connect', 'delete')],
    ],
  },
  {
    name: 'schemas',
    title: 'Schemas',
    service: 'registry',
    worksAlone: true,
    views: [
      ['schemas', subjectsData],
      ['schemas/:name', subjectDetails],
      ['schemas/:name/:version', schemaData],
      ['schemas/:name/:version/sample', sampleData],
    ],
    actions: [
      ['POST', 'schemas', 'register a schema', changeAction('registry', 'register')],
      ['POST', 'schemas/:name', 'configure a subject', changeAction('registry', 'configure')],
      ['DELETE', 'schemas/:name', 'delete schemas', changeAction('registry', 'delete')],
    ],
  },
  {
    name: 'webhooks',
    title: 'Webhooks',
    service: 'http',
    views: [
      ['webhooks', listView('http', ({ webhooks }) => webhooks)],
      ['webhooks/:name', webhookData],
    ],
    actions: [
      ['POST', 'webhooks', 'create a webhook', changeAction('http', 'create')],
      ['POST', 'webhooks/:name', 'change a webhook', changeAction('http', 'change')],
      ['POST', 'webhooks/:name/pause', 'pause a webhook', changeAction('http', 'pause')],
      ['POST', 'webhooks/:name/resume', 'resume a webhook', changeAction('http', 'resume')],
      ['POST', 'webhooks/:name/retry', 'retry a webhook', changeAction('http', 'retry')],
      ['POST', 'webhooks/:name/redrive', 'redrive a webhook', changeAction('http', 'redrive')],
      ['DELETE', 'webhooks/:name', 'delete a webhook', changeAction('http', 'delete')],
    ],
  },
  {
    name: 'mqtt',
    title: 'MQTT',
    service: 'mqtt',
    views: [
      ['mqtt/clients', listView('mqtt', ({ clients }) => clients)],
      ['mqtt/devices', listView('mqtt', ({ devices }) => devices)],
    ],
  },
  {
    name: 'kinesis',
    title: 'Kinesis',
    service: 'kinesis',
    views: [['kinesis', listView('kinesis', ({ streams }) => streams)]],
  },
  {
    name: 'pubsub',
    title: 'Pub/Sub',
    service: 'pubsub',
    views: [['pubsub', listView('pubsub', ({ subscriptions }) => subscriptions)]],
  },
  {
    name: 'acls',
    title: 'ACLs',
    views: [['acls', aclsData]],
    actions: [
      ['POST', 'acls', 'add an ACL', addAcl],
      ['DELETE', 'acls', 'remove an ACL', removeAcl],
    ],
  },
  { name: 'brokers', title: 'Brokers', views: [['cluster', clusterData]] },
]
