import type { JsonObject } from '../../base/json/json.ts'
import { countWithNoun } from '../../base/plural.ts'
import type { JobDescription } from '../jobs/description.ts'
import type { Job } from '../jobs/job.ts'
import { countSince } from '../jobs/kept-notices.ts'
import { accepting, RESET_QUERY } from '../notices/choices.ts'
import { type Finding, type Notice, noticeOf, noticesIn, ottla } from '../notices/notice.ts'
import { failed, heldUp, unassigned } from '../notices/stopped-work.ts'

type Query = Pick<Job, 'name'>

export const RESET_CHOICES = [
  `To reset a query in the cluster, delete it and create it again. ${RESET_QUERY}`,
  'A second query with its own output topic leaves the totals of this one as they are.',
]
const RESTARTED = 'a user stops and starts the query'

/** Returns all notices of a query. */
export function queryNotices(job: JobDescription): Notice[] {
  const { name, state, progress, owner } = job
  if (state === 'stopped') return []
  if (state === 'unassigned') {
    const command = owner === null ? ottla('query worker') : undefined
    return [unassigned(name, 'no node with the SQL service and DuckDB has taken it', command)]
  }
  const findings = ofCounts(job).map((finding) => noticeFor(job, finding))
  return [...ofState(job), ...findings, ...storedNotices(job, progress)]
}

/** Completes a finding. Unless it has choices of its own, only a reset mends its harm. */
export function noticeFor({ name }: Query, { kind, ...finding }: Finding): Notice {
  const { choices: own = RESET_CHOICES, isRechecked } = finding
  const choices = kind === 'advice' ? [] : [...own, accepting('query', name)]
  const until = isRechecked ? 'the script is corrected, or the query is created anew' : RESTARTED
  return noticeOf(kind, { until, ...finding, choices })
}

/** Reads the notices of a progress. Before format 12 it has only a text about records. */
export function storedNotices(
  query: Query,
  { notices, recordWarning: text }: JsonObject,
): Notice[] {
  if (notices !== undefined || typeof text !== 'string') return noticesIn(notices)
  return [noticeFor(query, { kind: 'wrong-values', subject: query.name, text })]
}

function ofState(job: JobDescription): Notice[] {
  const { name, state, lastError, progress } = job
  const { problem } = progress
  if (state === 'running' && typeof problem === 'string') return [heldUp(name, problem)]
  if (state !== 'retrying' && state !== 'failed') return []
  const notice = failed(name, lastError?.message ?? '', ottla('query start', name), job.choices)
  const replacing = `A corrected script keeps the position and the state: ${ottla('query replace', name)} -f FILE`
  return [{ ...notice, choices: [...notice.choices, replacing] }]
}

function ofCounts({ reads, progress }: JobDescription): Finding[] {
  const [unreadable, late] = [countSince(progress, 'unreadable'), countSince(progress, 'late')]
  const { unreadableTopic: topic } = progress
  const subject = reads.join(', ')
  const records = `${countWithNoun(unreadable, 'unreadable record')} of ${subject}`
  const findings: Finding[] = []
  if (unreadable > 0) {
    findings.push(
      typeof topic === 'string'
        ? { kind: 'dead-letters', subject, text: `it has put ${records} into ${topic}` }
        : { kind: 'skipped-records', subject, text: `it has skipped ${records}` },
    )
  }
  // The script's watermark leaves late records out on purpose.
  if (late > 0) {
    const text = `${countWithNoun(late, 'record')} of ${subject} came later than the WATERMARK allows`
    findings.push({ kind: 'advice', subject, text, until: RESTARTED })
  }
  return findings
}
