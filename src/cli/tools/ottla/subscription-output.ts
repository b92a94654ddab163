import { durationText } from '../../../base/duration.ts'
import { withoutPasswords } from '../../../base/secrets.ts'
import type { Subscription } from '../../../embed/contract/subscriptions.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { webhookStanding } from '../../../services/webhooks/standing.ts'
import { noticesText } from './notices-output.ts'
import { facts, type Output, table } from './output.ts'
import { ownerText } from './owner-text.ts'

const shown = (it: Subscription) => ({ ...it, url: withoutPasswords(it.url) })

export function listOutput(all: readonly Subscription[]): Output {
  // Only the URL's origin is shown, since its path may hold a token and is often long.
  const rows = all.map((each) => [
    ...[each.name, each.topic, webhookStanding(each), each.lag, each.deadLetters],
    ...[new URL(each.url).origin, ownerText(each)],
  ])
  const columns = ['name', 'topic', 'state', 'lag', 'dead letters', 'receiver', 'owner']
  return { json: all.map(shown), text: table(columns, rows, 'no subscriptions').text }
}

export function descriptionOutput(subscription: Subscription): Output {
  const { name, state, problem, lastFailure, redrive, lostRecords, headerNames = [] } = subscription
  const { nextAttemptAt } = subscription
  const { text } = facts(name, [
    ['state', state === 'disabled' ? 'disabled by its receiver (410), until it is resumed' : state],
    ...(problem === null ? [] : [['held up', problem] as const]),
    ['owner', ownerText(subscription)],
    ['topic', subscription.topic],
    ['url', shown(subscription).url],
    ['lag', subscription.lag],
    ...(lostRecords ? [['lost', `${lostRecords} removed before their delivery`] as const] : []),
    ['dead letters', `${subscription.deadLetters ?? '-'} in ${subscription.deadLetterTopic}`],
    ['last failure', lastFailure && failureText(lastFailure)],
    ...(nextAttemptAt ? [['next attempt', dateAt(nextAttemptAt).toISOString()] as const] : []),
    ...(redrive === null ? [] : [['redrive', redriveText(redrive)] as const]),
    ['filter', subscription.filter],
    ['payload', `${subscription.cloudEvents ? 'CloudEvents, else ' : ''}${subscription.payload}`],
    ...(headerNames.length > 0 ? [['headers', headerNames.join(', ')] as const] : []),
    ['concurrency', subscription.concurrency],
    ['order', subscription.orderedByKey ? 'per key' : 'none'],
    ['attempts', subscription.maxAttempts],
    ['retry delays', subscription.retryDelaysMs.map(durationText).join(', ')],
    ['timeout', durationText(subscription.timeoutMs)],
    ['share group', subscription.group],
  ])
  return {
    json: shown(subscription),
    text: (style) => text(style) + noticesText(subscription.notices)(style),
  }
}

export function redriveText({ done, total, failed }: NonNullable<Subscription['redrive']>): string {
  return `${done} of ${total} done${failed === 0 ? '' : `, ${failed} failed again`}`
}

function failureText(failure: NonNullable<Subscription['lastFailure']>): string {
  const { time, reason, partition, offset, attempt } = failure
  const place =
    offset === null ? '' : ` (partition ${partition}, offset ${offset}, attempt ${attempt})`
  return `${dateAt(time).toISOString().replace(/\.\d+/, '')} ${reason}${place}`
}
