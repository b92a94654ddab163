import { countWithNoun } from '../../../base/plural.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { isInternalTopic } from '../../../config/internal-topics.ts'
import { ownTopic, SCHEMAS_TOPIC } from '../../../config/own-topics.ts'
import { HttpError } from '../../../http/http-error.ts'
import { offsetsIn } from '../../../services/analysis/strata.ts'
import { committedRanges } from '../../../services/console/ranges.ts'
import {
  addCounts,
  addSent,
  type LetterCounts,
  NO_LETTERS,
  NONE_SENT,
  type SentLetters,
} from '../../../services/console/redrive-data.ts'
import {
  countLetters,
  type LetterChoice,
  letterTopic,
  sendLetters,
} from '../../../services/console/redrive-steps.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ClientCommand } from './command.ts'
import { done, type Output, table } from './output.ts'

const CLEAR_LINE = '\r\x1b[K'

export const command: ClientCommand = {
  examples: [
    ['ottla redrive orders-dlt --dry-run', 'where its letters would go'],
    ['ottla redrive orders-dlt', 'send those that no redrive has sent yet'],
  ],
  commands: {
    '': {
      words: 'TOPIC',
      wordCount: [1, 1],
      summary: 'send the dead letters in a topic back to their original partitions, once',
      options: {
        'dry-run': { doc: 'only count the letters, by their original topic' },
        force: { doc: 'also send letters of webhooks, which all readers of their topic then get' },
      },
      run: (client, options, context) =>
        redrive(client, options, context).catch((error: unknown) => {
          throw error instanceof HttpError ? new ToolFailure(error.message) : error
        }),
    },
  },
}

async function redrive(client: KafkaClient, options: ParsedOptions, context: ToolContext) {
  const [name = ''] = options.words
  const topic = await letterTopic(client, name)
  // Letters that arrive meanwhile are left out, or a record that fails again would loop forever.
  const choice = { topic, ranges: await committedRanges(client, name, new URLSearchParams()) }
  let plan = NO_LETTERS
  for (let rest = choice.ranges; offsetsIn(rest) > 0;) {
    const step = await countLetters(client, { topic, ranges: rest })
    plan = addCounts(plan, step)
    rest = step.rest
  }
  if (options.has('dry-run')) {
    const rows = plan.topics.map((each) => [each.name, each.letters])
    return { ...table(['original topic', 'letters'], rows, noneWaits(name, plan)), json: plan }
  }
  if (plan.topics.length === 0 && plan.sentBefore === 0 && offsetsIn(choice.ranges) > 0) {
    const key = 'errors.deadletterqueue.context.headers.enable=true'
    throw new ToolFailure(`${noneWaits(name, plan)}; a sink adds those with ${key}`)
  }
  if (plan.topics.length === 0) {
    return done(noneWaits(name, plan), { ...NONE_SENT, sentBefore: plan.sentBefore, left: 0 })
  }
  for (const each of plan.topics) refuseOwnTopic(each.name)
  if (!options.has('force')) refuseWebhooks(plan, context)
  return sendAll(client, choice, plan, context)
}

function noneWaits(topic: string, { sentBefore }: LetterCounts): string {
  return sentBefore === 0
    ? `${topic} has no dead letters whose headers name their original topic`
    : `no dead letter waits in ${topic}; ${sentBefore} were sent back before`
}

/** Any producer can forge the origin of a letter, and the user may have more rights than it has. */
function refuseOwnTopic(topic: string): void {
  if (!isInternalTopic(topic) && ownTopic(topic, SCHEMAS_TOPIC) === undefined) return
  throw new ToolFailure(`a letter names ${topic} as its origin, which no redrive writes to`)
}

function refuseWebhooks({ subscriptions: [name] }: LetterCounts, context: ToolContext): void {
  if (name === undefined) return
  const own = context.forCluster(`ottla subscription redrive ${name}`)
  throw new ToolFailure(
    `there are letters of the webhook ${name}; ${own} sends them to its URL, and --force to all readers of their topic`,
  )
}

/** Sends step after step. Ctrl-C lets the present step commit, so that none is aborted. */
async function sendAll(
  client: KafkaClient,
  { topic, ranges }: LetterChoice,
  plan: LetterCounts,
  { terminal, complain }: ToolContext,
): Promise<Output> {
  const total = plan.topics.reduce((sum, { letters }) => sum + letters, 0)
  const show = (line: string) => terminal.isWatched && terminal.complain(CLEAR_LINE + line)
  let isStopped = false
  terminal.onStop(() => {
    isStopped = true
  })
  let sum = NONE_SENT
  let rest = ranges
  try {
    while (offsetsIn(rest) > 0 && !isStopped) {
      show(`sent ${sum.sent} of ${total}`)
      const step = await sendLetters(client, { topic, ranges: rest }, { writesTo: refuseOwnTopic })
      sum = addSent(sum, step)
      rest = step.rest
    }
  } catch (error) {
    show('')
    if (sum.sent > 0) complain(`sent ${sum.sent} of ${total}; the same command goes on from there`)
    throw error
  }
  show('')
  return outcome(topic.name, sum, offsetsIn(rest))
}

function outcome(topic: string, sum: SentLetters, left: number): Output {
  const { sent, sentBefore, failed } = sum
  const sentence = [
    `sent ${countWithNoun(sent, 'dead letter')} of ${topic} back`,
    ...(sentBefore > 0 ? [`${sentBefore} were sent before`] : []),
    ...(failed.length > 0 ? [`${failed.length} failed, and wait for the next redrive`] : []),
    ...(left > 0 ? ['stopped, and the same command goes on from there'] : []),
  ].join('; ')
  const rows = failed.map(({ partition, offset, reason }) => [partition, offset, reason])
  const failures = table(['partition', 'offset', 'reason'], rows, '')
  return {
    json: { ...sum, left },
    text: (style) => done(sentence).text(style) + (rows.length > 0 ? failures.text(style) : ''),
    isFailure: failed.length > 0 || left > 0,
  }
}
