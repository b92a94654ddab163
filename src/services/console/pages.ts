import { aclsData } from './acls.ts'
import { analysisData } from './analysis.ts'
import { clusterData } from './brokers.ts'
import { connectorsData } from './connectors.ts'
import { exportRecords, exportSize } from './export.ts'
import { groupDetails, groupsData, groupsOfTopic } from './groups.ts'
import { keyHistory } from './key-history.ts'
import { planReset, resetOffsets } from './offset-reset.ts'
import { rateData } from './rate.ts'
import { oneRecord, pageOfRecords } from './records.ts'
import { planRedrive, redrive } from './redrive.ts'
import type { Action, View } from './request.ts'
import { schemaData, subjectDetails, subjectsData } from './schemas.ts'
import { produce, resend } from './sending.ts'
import { queriesData, runSql, sqlData } from './sql.ts'
import { addPartitions, configure, create, planTrim, remove, trim } from './topic-changes.ts'
import { topicDetails, topicSizes, topicsData } from './topics.ts'

export interface PageRow {
  /** The page is at `#/NAME`, and `page/pages/NAME.tsx` exports it as `Page`. */
  readonly name: string
  /** In the navigation. */
  readonly title: string
  /** The paths of both kinds of routes are below `/api/`. */
  readonly views: readonly View[]
  readonly actions?: readonly Action[]
}

/** All pages, in the order of the navigation, with their routes. */
export const PAGES: readonly PageRow[] = [
  {
    name: 'topics',
    title: 'Topics',
    views: [
      ['topics', topicsData],
      ['topic-sizes', topicSizes],
      ['topics/:name', topicDetails],
      ['topics/:name/records', pageOfRecords],
      ['topics/:name/records/:partition/:offset', oneRecord],
      ['topics/:name/key', keyHistory],
      ['topics/:name/export', exportRecords],
      ['topics/:name/export-size', exportSize],
      ['topics/:name/analysis', analysisData],
      ['topics/:name/groups', groupsOfTopic],
      ['topics/:name/rate', rateData],
      ['topics/:name/redrive', planRedrive],
      ['topics/:name/trim', planTrim],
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
    actions: [['POST', 'groups/:name/reset', 'reset offsets', resetOffsets]],
  },
  {
    name: 'sql',
    title: 'SQL',
    views: [
      ['sql', sqlData],
      ['sql', runSql, 'POST'],
      ['queries', queriesData],
    ],
  },
  { name: 'connectors', title: 'Connectors', views: [['connectors', connectorsData]] },
  {
    name: 'schemas',
    title: 'Schemas',
    views: [
      ['schemas', subjectsData],
      ['schemas/:name', subjectDetails],
      ['schemas/:name/:version', schemaData],
    ],
  },
  { name: 'acls', title: 'ACLs', views: [['acls', aclsData]] },
  { name: 'brokers', title: 'Brokers', views: [['cluster', clusterData]] },
]
