import { NotYet } from '../../env/until.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { filledIn, leadersIn, writeUnderWay } from './clear-records.ts'
import { goneConsumers } from './gone-consumers.ts'
import { UnfinishedWork } from './unfinished-work.ts'
import type { Unrest } from './unrest.ts'

/** Finds out what keeps the application from being idle. */
export async function unrestOf(
  view: ClusterView,
  instruments: Instruments,
  options: WaitForIdleOptions,
): Promise<Unrest> {
  // A misspelt name throws, since nothing would be waited for.
  const named = options.topics && new Set(options.topics.map((name) => view.topic(name).name))
  const all = leadersIn(view, (topic) => named?.has(topic) ?? true)
  if (all instanceof NotYet) return { gone: [], unfinished: [all.complaint()], recent: [] }
  const sources = filledIn(all)
  // A member that goes between these two looks is seen by both, and not by neither.
  const work = new UnfinishedWork(view, instruments, sources, options, 'waitForIdle')
  const gone = await goneConsumers(view, instruments.consumers, sources, options)
  const found = { gone, unfinished: await work.describe(), ofStreamsGroups: work.ofStreamsGroups }
  if (found.unfinished.length > 0) return { ...found, recent: [] }
  const recent = work.recentActivity(new Set(all.map(({ replica }) => replica.topic)))
  const write = writeUnderWay(all)
  return { ...found, recent: write === undefined ? recent : [...recent, write] }
}
