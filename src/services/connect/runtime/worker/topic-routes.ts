/** Tells from a source's transforms where the records of a topic go, before there are any. */
import { quietLogger } from '../../../../env/quiet-logger.ts'
import type { ConnectRecord } from '../../data/record.ts'
import { NO_DATA } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import { simpleName } from '../../plugins/names.ts'
import { openTransform } from '../../transforms/open.ts'
import type { TaskSettings } from '../task.ts'

export interface Route {
  /** The destination. It is null if no table arrives, and undefined if each record has its own. */
  readonly topic: string | null | undefined
  /** Whether records may be dropped, or get other keys or values. */
  readonly isTransformed: boolean
}

export type RouteOf = (topic: string) => Route

const BY_TOPIC = ['RegexRouter', 'ByLogicalTableRouter', 'ToLogicalTopicRouter']
/** These make streams of events, which do not add up to a table. */
const OF_EVENTS = ['TimestampRouter', 'EventRouter']
const PRESERVING = ['RegexRouter', 'InsertHeader']
const UNKNOWN: Route = { topic: undefined, isTransformed: true }

export function routeFinder({ transforms }: Pick<TaskSettings, 'transforms'>): RouteOf {
  const steps = transforms.map(({ className, config, predicate }) => ({
    name: simpleName(className),
    routesByField: Boolean(config['route.by.field']),
    isPerRecord: predicate !== undefined && simpleName(predicate.className) !== 'TopicNameMatches',
    apply: openTransform(className, config, quietLogger, predicate),
    // A filter with the same predicate passes the records that the transform leaves alone.
    passes: openTransform('Filter', config, quietLogger, predicate),
  }))
  return (topic) => {
    let probe: ConnectRecord = { topic, key: NO_DATA, value: NO_DATA, headers: [] }
    let isTransformed = false
    for (const { name, routesByField, isPerRecord, apply, passes } of steps) {
      if (!isPerRecord && passes(probe)) continue
      isTransformed ||= !PRESERVING.includes(name)
      const isDropped = name === 'Filter' && !isPerRecord
      if (isDropped || OF_EVENTS.includes(name)) return { topic: null, isTransformed }
      const renames = BY_TOPIC.includes(name)
      if (routesByField || (renames && isPerRecord)) return UNKNOWN
      try {
        if (renames) probe = apply(probe) ?? probe
      } catch (error) {
        if (error instanceof DataError) return UNKNOWN
        throw error
      }
    }
    return { topic: probe.topic, isTransformed }
  }
}
