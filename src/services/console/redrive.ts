// The routes of a redrive. Each request is one step, and the page asks again from its `position`.
import { HttpError } from '../../http/http-error.ts'
import { type OffsetRange, offsetsIn } from '../analysis/strata.ts'
import { committedRanges, cursorAt } from './ranges.ts'
import { selectionOf } from './record-search.ts'
import type { RedrivePlan, RedriveResult, RedriveStep } from './redrive-data.ts'
import { countLetters, type LetterChoice, letterTopic, sendLetters } from './redrive-steps.ts'
import {
  type ActionRequest,
  authorize,
  type ConsoleRequest,
  chargeReading,
  strictDecodingFor,
} from './request.ts'
import { requireShownTopic } from './same-topic.ts'
import { authorizeWriting, chargeWriting, sizeOf } from './sending.ts'

/**
 * Counts the next dead letters that the query chooses, as for an export, by their original topic.
 */
export async function planRedrive(request: ConsoleRequest): Promise<RedrivePlan> {
  const { rest, ...counts } = await countLetters(request.client, await choiceIn(request))
  return { ...counts, ...stepBefore(rest) }
}

/**
 * Sends the records of the next dead letters to their original partitions. Only the topics that the
 * body confirms in `topics` are allowed, since any producer can forge a letter's origin. A request
 * that is refused has sent nothing.
 */
export async function redrive(request: ActionRequest): Promise<RedriveResult> {
  const confirmed = new Set(request.body.list('topics').map((each) => each.text('name')))
  // All topics are checked at once, so that no refusal comes after a part has been sent.
  for (const topic of confirmed) authorizeWriting(request, topic)
  const choice = await choiceIn(request)
  await requireShownTopic(request)
  const { rest, ...result } = await sendLetters(request.client, choice, {
    writesTo(topic) {
      if (!confirmed.has(topic)) throw new HttpError(409, `the topic ${topic} was not confirmed`)
    },
    readsFrom: (topic) => authorize(request.user, 'READ', 'TOPIC', topic),
    moves(read, written) {
      request.note({ topics: [...new Set(written.map(({ topic }) => topic))] })
      chargeReading(request, sizeOf(read))
      chargeWriting(request, written)
    },
  })
  const step = stepBefore(rest)
  request.note({ sent: result.sent, failed: result.failed.length, position: step.position })
  return { ...result, ...step }
}

async function choiceIn(request: ConsoleRequest): Promise<LetterChoice> {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  const select = selectionOf(query, strictDecodingFor(request, name), client.world.clock)
  // The id is read first, so that letters of an older topic never get the id of a newer one.
  const topic = await letterTopic(client, name)
  return { topic, select, ranges: await committedRanges(client, name, query) }
}

function stepBefore(rest: readonly OffsetRange[]): RedriveStep {
  return { position: cursorAt(rest, 'start'), end: cursorAt(rest, 'end'), left: offsetsIn(rest) }
}
