import { isObject, type JsonObject } from '../../../base/json/json.ts'
import { countWithNoun } from '../../../base/plural.ts'
import type { JobDescription } from '../../jobs/description.ts'
import { countSince } from '../../jobs/kept-notices.ts'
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
    const command = owner === null ? ottla('connect') : ottla('serve', '--with', 'connect')
    return [unassigned(name, awaitedWorker(owner), command)]
  }
  const restart = [ottla('connector', 'restart', name)]
  const { waiting } = progress
  return [
    ...(state === 'failed' || state === 'retrying' ? [ofFailure(job, cause ?? HIDDEN)] : []),
    ...(state === 'running' && typeof waiting === 'string' ? [heldUp(name, waiting, restart)] : []),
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
      remedy: [ottla('connector', 'restart', name)],
      until: RESTARTED,
      isRechecked: at < Number(rechecked ?? 0),
    }),
  )
}

/** Returns the commands after which a connector copies everything again. */
export function startOver(name: string, type: 'source' | 'sink'): string[] {
  if (type === 'source') return [ottla('connector', 'snapshot', name)]
  return whileStopped(name, ottla('connector', 'offsets', name, '--reset'))
}

export function whileStopped(name: string, ...commands: string[]): string[] {
  return [ottla('connector', 'stop', name), ...commands, ottla('connector', 'resume', name)]
}

/** A failure is stored only as text, which says whether a restart can help. */
function ofFailure({ name, definition }: JobDescription, cause: string): Notice {
  if (cause.includes('change or reset its offsets')) {
    // After a reset, the sink would not know that its copy may have missed deletes.
    return failed(
      name,
      cause,
      whileStopped(name, ottla('connector', 'offsets', name, '--set', 'FILE')),
    )
  }
  const remedy = /reset (its|the connector's) offsets/.test(cause)
    ? startOver(name, storedConnector(definition).type)
    : [ottla('connector', 'restart', name)]
  return failed(name, cause, remedy)
}

function ofBadRecords({ name, progress, definition }: JobDescription): Notice[] {
  const count = countSince(progress, 'errors')
  if (count <= 0) return []
  const { type, config } = storedConnector(definition)
  const records = countWithNoun(count, 'bad record')
  const topic = type === 'sink' ? config[DEAD_LETTERS]?.trim() : undefined
  const fact = topic
    ? `it has put ${records} into ${topic}`
    : `it has skipped ${records}, and errors.log.enable=true logs why`
  return [
    noticeOf(topic ? 'dead-letters' : 'skipped-records', {
      subject: topic || name,
      text: `${fact}. Before you copy everything again, remove the cause, and empty a copy that has no key`,
      remedy: startOver(name, type),
      until: RESTARTED,
    }),
  ]
}
