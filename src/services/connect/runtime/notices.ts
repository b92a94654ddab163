import { isObject, type JsonObject } from '../../../base/json/json.ts'
import { countWithNoun } from '../../../base/plural.ts'
import type { JobDescription } from '../../jobs/description.ts'
import { countSince } from '../../jobs/kept-notices.ts'
import { RESET_OFFSETS, RESTART, SNAPSHOT } from '../../notices/choices.ts'
import { type Notice, noticeOf, noticesIn, ottla } from '../../notices/notice.ts'
import { failed, heldUp, unassigned } from '../../notices/stopped-work.ts'
import { storedConnector } from './stored-connector.ts'

const HIDDEN = 'The cause is shown to those who may change this connector.'
const DEAD_LETTERS = 'errors.deadletterqueue.topic.name'
const RESTARTED = 'a user restarts, changes or stops the connector'

/** Returns all notices of a connector. `cause` is its last error, if the user may see that. */
export function connectorNotices(job: JobDescription, cause: string | undefined): Notice[] {
  const { name, state, progress, owner } = job
  if (state === 'stopped') return []
  if (state === 'unassigned') {
    return [unassigned(name, awaitedWorker(owner), owner === null ? ottla('connect') : undefined)]
  }
  const restart = ottla('connector restart --only-failed', name)
  const hasFailed = state === 'failed' || state === 'retrying'
  const { waiting } = progress
  return [
    ...(hasFailed ? [failed(name, cause ?? HIDDEN, restart, job.choices)] : []),
    ...(state === 'running' && typeof waiting === 'string' ? [heldUp(name, waiting)] : []),
    ...ofBadRecords(job),
    ...storedNotices(name, progress),
  ]
}

/** Says which kind of worker an unassigned connector needs: standalone, or in a broker. */
export function awaitedWorker(owner: string | null): string {
  return `it waits for a worker ${owner === null ? 'of ottla connect' : 'in a broker (--with connect)'}`
}

/** Reads the notices of a progress. Before format 12 it has only texts, which may tell of harm. */
export function storedNotices(name: string, { notices, task, rechecked }: JsonObject): Notice[] {
  const texts = isObject(task) ? task['warnings'] : undefined
  if (notices !== undefined || !Array.isArray(texts)) return noticesIn(notices)
  return texts.map((text, at) =>
    noticeOf('wrong-values', {
      subject: name,
      text: String(text),
      choices: [RESTART],
      until: RESTARTED,
      isRechecked: at < Number(rechecked ?? 0),
    }),
  )
}

/** Returns the choices after a connector has left out or spoilt records. */
export function choicesForRecords(type: 'source' | 'sink'): string[] {
  const again = type === 'source' ? SNAPSHOT : RESET_OFFSETS
  return [`Remove the cause first. ${again}`, RESTART]
}

function ofBadRecords({ name, progress, definition }: JobDescription): Notice[] {
  const count = countSince(progress, 'errors')
  if (count <= 0) return []
  const { type, config } = storedConnector(definition)
  const records = countWithNoun(count, 'bad record')
  const topic = type === 'sink' ? config[DEAD_LETTERS]?.trim() : undefined
  const text = topic
    ? `it has put ${records} into ${topic}`
    : `it has skipped ${records}, and errors.log.enable=true logs why`
  return [
    noticeOf(topic ? 'dead-letters' : 'skipped-records', {
      subject: topic || name,
      text,
      choices: choicesForRecords(type),
      until: RESTARTED,
    }),
  ]
}
