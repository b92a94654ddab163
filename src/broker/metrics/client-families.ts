import { groupBy } from '../../base/group-by.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { Family } from './exposition.ts'

/** Metrics that clients push to this broker (KIP-714). */
export function clientFamilies({ telemetry }: BrokerContext): readonly Family[] {
  return [...groupBy(telemetry.series(), ({ name }) => name)].map(([name, series]) => ({
    name,
    type: series[0]?.isCounter ? 'counter' : 'gauge',
    help: 'Pushed by clients.',
    samples: series,
  }))
}
