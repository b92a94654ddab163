import { NotYet } from '../../env/until.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { filledIn, leadersIn, writeUnderWay } from './clear-records.ts'
import { goneConsumers } from './gone-consumers.ts'
import type { Unrest } from './idle-rule.ts'
import { UnfinishedWork } from './unfinished-work.ts'
import { unreadTopics } from './unread-topics.ts'

/** Finds out what keeps the application from being idle. The test itself reads `watched`. */
export async function unrestOf(
  view: ClusterView,
  instruments: Instruments,
  options: WaitForIdleOptions,
  watched?: string,
): Promise<Unrest> {
  const { consumers } = instruments
  // A misspelt name throws, since nothing would be waited for.
  const named = options.topics && new Set(options.topics.map((name) => view.topic(name).name))
  const all = leadersIn(view, (topic) => named?.has(topic) ?? true)
  if (all instanceof NotYet) return { gone: [], unfinished: [all.complaint()], recent: [] }
  const sources = filledIn(all)
  // A member that goes between these two looks is seen by both, and not by neither.
  const work = new UnfinishedWork(view, instruments, sources, options, 'waitForIdle')
  const gone = (await goneConsumers(view, consumers, sources, options)).map((line) => ({ line }))
  const owed = await work.describe()
  // The line about a consumer says more than that nobody has got its records.
  const unfinished =
    owed.length > 0 ? owed : await unreadTopics(view, consumers, sources, options, watched)
  const counted = new Set(all.map((it) => it.replica.topic))
  const beats = work.beats(counted)
  const found = { gone, unfinished, ofStreamsGroups: work.ofStreamsGroups, ofBeats: beats.lines }
  if (unfinished.length > 0) return { ...found, recent: [] }
  const { ofConsumers, ofWriters } = work.recentActivity(counted)
  const recent = [ofConsumers, ofWriters, writeUnderWay(all) ?? []].flat()
  return { ...found, recent, hasOnlyWrites: ofConsumers.length === 0, hasOnlyBeats: beats.isAll }
}
