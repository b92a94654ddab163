import { countWithNoun } from '../../base/plural.ts'
import { KEEP_LONGER } from '../notices/choices.ts'
import { type Notice, noticeOf, ottla } from '../notices/notice.ts'
import { failed, heldUp } from '../notices/stopped-work.ts'
import { hasOpenFailure } from './metrics.ts'
import { retryDelayAfter, type Subscription } from './subscription.ts'

/** What the cluster knows of a subscription. Unknown figures are null. */
export interface Figures {
  readonly hasTopic: boolean | null
  readonly isStalled: boolean | null
  readonly nextAttemptAt: number | null
  readonly lostRecords: number | null
  readonly deadLetters: number | null
}

const STALLED =
  'too many records of a partition wait for a retry or their key; later ones are not sent'
const ADOPT = 'If you adopt the webhook, its receiver gets records with your permissions.'
const RESUME_ONCE = 'Resume it once. Resuming it again accepts the records that it has lost.'
const LEAVE = 'To accept that they are never sent, give the webhook another dead-letter topic.'
const ACCEPTED = 'a user resumes the active webhook, which accepts the loss'

/** Says what holds a subscription up. `refusal` is that of `WebhookContext.refusalOf`. */
export function problemOf(subscription: Subscription, figures: Figures, refusal?: string) {
  const { state, topic, problem } = subscription
  if (figures.hasTopic === false) return `there is no topic ${topic}`
  return state === 'active' ? (refusal ?? problem ?? (figures.isStalled ? STALLED : null)) : null
}

/** Returns all notices of a subscription. One that is paused tells only of what it has lost. */
export function webhookNotices(
  subscription: Subscription,
  figures: Figures,
  refusal: string | undefined,
  nowMs: number,
): Notice[] {
  const { name, state, lastFailure, isFailing, deadLetterTopic: subject } = subscription
  const command = (verb: string) => ottla(`subscription ${verb}`, name)
  const losses = lossesOf(subscription, figures)
  if (state === 'paused') return losses
  const notices: Notice[] = []
  const problem = problemOf(subscription, figures, refusal)
  if (problem !== null) {
    const notice = heldUp(name, problem)
    notices.push(refusal ? { ...notice, choices: [...notice.choices, ADOPT] } : notice)
  }
  if (state === 'disabled') {
    const text = 'its receiver has disabled it with the status 410'
    notices.push(failed(name, text, command('resume'), losses.length > 0 ? [RESUME_ONCE] : []))
  } else if (isFailing && hasOpenFailure(subscription, nowMs)) {
    const attempt = lastFailure?.record?.attempt
    const isRetried = attempt !== undefined && retryDelayAfter(subscription, attempt) !== undefined
    const remedy = command(isRetried || figures.nextAttemptAt !== null ? 'retry' : 'redrive')
    notices.push(failed(name, `it cannot deliver: ${lastFailure?.reason}`, remedy))
  }
  if (figures.deadLetters) {
    const text = `it has given up ${countWithNoun(figures.deadLetters, 'record')}, now in ${subject}`
    const [remedy, until] = [[command('redrive')], 'the receiver has taken them']
    notices.push(noticeOf('dead-letters', { subject, text, remedy, choices: [LEAVE], until }))
  }
  return [...notices, ...losses]
}

function lossesOf(subscription: Subscription, { lostRecords }: Figures): Notice[] {
  const { name, topic: subject, loss, acceptedLostRecords } = subscription
  const choices = [KEEP_LONGER, `To accept the loss: ${ottla('subscription resume', name)}`]
  const lost = (text: string) =>
    noticeOf('lost-records', { subject, text, choices, until: ACCEPTED })
  const count = (lostRecords ?? 0) - acceptedLostRecords
  const removed = `it has lost ${countWithNoun(count, 'record')} that ${subject} no longer has`
  return [...(count > 0 ? [lost(removed)] : []), ...(loss === null ? [] : [lost(loss)])]
}
