import type { MirrorDescription, MirrorProblem } from '#protocol'
import { groupBy } from '../base/group-by.ts'
import { countWithNoun } from '../base/plural.ts'
import { type Notice, noticeOf, ottla } from '../services/notices/notice.ts'
import { heldUp } from '../services/notices/stopped-work.ts'
import { GONE_FROM_SOURCE, someOf } from './problems.ts'

/** A remedy names at most this many topics. The notice then stays for the others. */
const MAX_TOPICS = 100
const UNTIL = 'the topic is stopped, or is deleted here'

/** Returns all notices of a mirror. Topics with the same problem share one. */
export function mirrorNotices(mirror: MirrorDescription): Notice[] {
  const { name, source, problems, topics } = mirror
  const failed = new Set(topics.filter(({ state }) => state === 'failed').map(({ topic }) => topic))
  const isFinal = ({ topic, message }: MirrorProblem) =>
    topic !== null && (failed.has(topic) || message === GONE_FROM_SOURCE)
  const notices = [...groupBy(problems, ({ message }) => message)].map(([message, own]) => {
    const names = own.flatMap(({ topic }) => topic ?? [])
    const subject = someOf(names) || name
    const text = names.length === 0 ? message : `${subject}: ${message}`
    if (!own.every(isFinal)) return heldUp(subject, text, [ottla('cluster', 'info', '-b', source)])
    // The copy may be all that is left of these records, so the remedy keeps it.
    const remedy = [ottla('mirror', 'stop', name, ...names.slice(0, MAX_TOPICS), '--force')]
    return noticeOf('failed', { subject, text, remedy, until: UNTIL })
  })
  return [...notices, ...lossOf(mirror)]
}

/** The remedy deletes copies, so it is given only for those that the source can fill again. */
function lossOf({ name, topics, problems }: MirrorDescription): Notice[] {
  const lacking = topics.filter(({ missedRecords }) => missedRecords > 0)
  if (lacking.length === 0) return []
  const names = lacking.map(({ topic }) => topic)
  const count = lacking.reduce((sum, { missedRecords }) => sum + missedRecords, 0)
  const subject = someOf(names)
  const text = `readers of ${subject} have missed ${countWithNoun(count, 'record')}. The source must keep records for longer`
  const remedy =
    problems.length === 0
      ? ottla('topic', 'delete', ...names.slice(0, MAX_TOPICS))
      : ottla('mirror', 'describe', name)
  const until = `${UNTIL} and so copied anew`
  return [noticeOf('lost-records', { subject, text, remedy: [remedy], until })]
}
