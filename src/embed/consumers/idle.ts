import { NotYet } from '../../env/until.ts'
import type { ClusterView } from '../cluster-view.ts'
import type { WaitForIdleOptions } from '../contract.ts'
import type { Instruments } from '../instruments.ts'
import { filledIn, leadersIn, writeUnderWay } from '../records/clear-records.ts'
import { SHOWN_LINES } from './consumer-text.ts'
import { goneLines } from './gone-consumers.ts'
import { UnfinishedWork } from './unfinished-work.ts'

/** Finds out whether the application has finished, for `waitForIdle`. */
export async function isIdle(
  view: ClusterView,
  instruments: Instruments,
  options: WaitForIdleOptions,
): Promise<true | NotYet> {
  const notYet = (...lines: string[]) =>
    new NotYet(`the application has not finished:\n${lines.slice(0, SHOWN_LINES).join('\n')}`)
  // A misspelt name throws, since nothing would be waited for.
  const named = options.topics && new Set(options.topics.map((name) => view.topic(name).name))
  const all = leadersIn(view, (topic) => named?.has(topic) ?? true)
  if (all instanceof NotYet) return notYet(all.complaint())
  const sources = filledIn(all)
  const topics = new Set(all.map(({ replica }) => replica.topic))
  // A member that goes between these two looks is seen by both, and not by neither.
  const work = new UnfinishedWork(view, instruments, sources, options, 'waitForIdle')
  const gone = await goneLines(view, instruments.consumers, sources, options)
  const lines = [...gone, ...(await work.describe(topics))]
  if (lines.length > 0) return notYet(...lines)
  const write = writeUnderWay(all)
  return write === undefined || notYet(write)
}
