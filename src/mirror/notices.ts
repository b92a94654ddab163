import type { MirrorDescription, MirrorProblem } from '#protocol'
import { countWithNoun } from '../base/plural.ts'
import { accepting, KEEP_LONGER } from '../services/notices/choices.ts'
import { type Notice, noticeOf } from '../services/notices/notice.ts'
import { heldUp } from '../services/notices/stopped-work.ts'
import { GONE_FROM_SOURCE, STOP_OR_DELETE, someOf } from './problems.ts'

const UNTIL = 'the topic is stopped, or is deleted here'

/** Returns all notices of a mirror. Topics with the same problem share one. */
export function mirrorNotices(mirror: MirrorDescription): Notice[] {
  const { name, problems, topics } = mirror
  const failed = new Set(topics.filter(({ state }) => state === 'failed').map(({ topic }) => topic))
  const isFinal = ({ topic, message }: MirrorProblem) =>
    topic !== null && (failed.has(topic) || message === GONE_FROM_SOURCE)
  const notices = [...Map.groupBy(problems, ({ message }) => message)].map(([message, own]) => {
    const names = own.flatMap(({ topic }) => topic ?? [])
    const subject = someOf(names) || name
    const text = names.length === 0 ? message : `${subject}: ${message}`
    if (!own.every(isFinal)) return heldUp(subject, text)
    return noticeOf('failed', { subject, text, choices: [STOP_OR_DELETE], until: UNTIL })
  })
  return [...notices, ...lossOf(mirror)]
}

function lossOf({ name, topics }: MirrorDescription): Notice[] {
  const lacking = topics.filter(({ missedRecords }) => missedRecords > 0)
  if (lacking.length === 0) return []
  const names = lacking.map(({ topic }) => topic)
  const count = lacking.reduce((sum, { missedRecords }) => sum + missedRecords, 0)
  const subject = someOf(names)
  const text = `readers of ${subject} have missed ${countWithNoun(count, 'record')}. The source must keep records for longer`
  const choices = [KEEP_LONGER, accepting('mirror', name)]
  return [noticeOf('lost-records', { subject, text, choices, until: 'a user accepts the loss' })]
}
