import type { JsonObject } from '../../base/json/json.ts'
import { countWithNoun } from '../../base/plural.ts'
import type { JobDescription } from '../jobs/description.ts'
import type { Job } from '../jobs/job.ts'
import { countSince } from '../jobs/kept-notices.ts'
import {
  type Finding,
  keepLonger,
  type Notice,
  noticeOf,
  noticesIn,
  ottla,
} from '../notices/notice.ts'
import { failed, heldUp, unassigned } from '../notices/stopped-work.ts'
import { NEW_SNAPSHOT, SNAPSHOT_COMMAND } from '../tables/table-reading.ts'

type Query = Pick<Job, 'name'>

export const HOW_TO_RESET = 'To reset a query in the cluster, delete it and create it again'
const ANEW =
  'the query is created anew from a corrected script. Give it a new output topic, unless it ' +
  'writes each key again'
const RESTARTED = 'a user stops and starts the query'

/** Returns all notices of a query. */
export function queryNotices(job: JobDescription): Notice[] {
  const { name, state, progress, owner } = job
  if (state === 'stopped') return []
  if (state === 'unassigned') {
    const command = owner === null ? ottla('query', 'worker') : ottla('serve', '--with', 'sql')
    return [unassigned(name, 'no node with the SQL service and DuckDB has taken it', command)]
  }
  const findings = ofCounts(job).map((finding) => noticeFor(job, finding))
  return [...ofState(job), ...findings, ...storedNotices(job, progress)]
}

/** Completes a finding. Unless it has a remedy of its own, only a reset mends its harm. */
export function noticeFor(query: Query, { kind, ...finding }: Finding): Notice {
  if (kind === 'lost-records') {
    // A reset would lose more, since the topic no longer has what the query has counted.
    const restart = ['stop', 'start'].map((verb) => ottla('query', verb, query.name))
    const remedy = [keepLonger(finding.subject), ...restart]
    return noticeOf(kind, { remedy, until: RESTARTED, ...finding })
  }
  const emptying = kind === 'stale-rows' ? [ottla('topic', 'delete', 'OUTPUT_TOPIC')] : []
  const remedy = kind === 'advice' ? [] : reset(query, ...emptying)
  const until = finding.isRechecked ? ANEW : `${RESTARTED}, which mends nothing, or when ${ANEW}`
  return noticeOf(kind, { remedy, until, ...finding })
}

/** Reads the notices of a progress. Before format 12 it has only a text about records. */
export function storedNotices(
  query: Query,
  { notices, recordWarning: text }: JsonObject,
): Notice[] {
  if (notices !== undefined || typeof text !== 'string') return noticesIn(notices)
  return [noticeFor(query, { kind: 'wrong-values', subject: query.name, text })]
}

function reset({ name }: Query, ...between: string[]): string[] {
  return [ottla('query', 'delete', name), ...between, ottla('query', 'create', name, '-f', 'FILE')]
}

function ofState(job: JobDescription): Notice[] {
  const { name, state, lastError, progress } = job
  const { problem } = progress
  if (state === 'running' && typeof problem === 'string') {
    return [heldUp(name, problem, [ottla('cluster', 'info')])]
  }
  if (state !== 'retrying' && state !== 'failed') return []
  const cause = lastError?.message ?? ''
  const first = cause.includes(NEW_SNAPSHOT) ? [SNAPSHOT_COMMAND] : []
  const remedy = cause.includes(HOW_TO_RESET)
    ? reset(job)
    : [...first, ottla('query', 'start', name)]
  return [failed(name, cause, remedy)]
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
