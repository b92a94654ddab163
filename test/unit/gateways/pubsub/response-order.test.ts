import { describe, expect, it } from 'vitest'
import { messageOf } from '../../../../src/gateways/pubsub/messages/types.ts'
import { ResponseOrder } from '../../../../src/gateways/pubsub/topics/response-order.ts'
import { ANYBODY } from '../../../../src/http/listener-security.ts'
import { ManualClock } from '../../manual-clock.ts'

const CALL = {
  user: ANYBODY,
  remoteAddress: '',
  deadlineMs: Number.POSITIVE_INFINITY,
  isAborted: false,
  onAbort() {},
}

/** A stream with two responses, beside a Publish that takes so long. Returns when they are sent. */
async function sendingTimes(publishMs?: number): Promise<number[]> {
  const clock = new ManualClock()
  const beganMs = clock.monotonicMs()
  const responseOrder = new ResponseOrder(clock)
  if (publishMs !== undefined) {
    const handle = () => new Promise<object>((resolve) => clock.after(publishMs, () => resolve({})))
    void responseOrder.publish(handle)(messageOf('PublishRequest', {}), CALL)
  }
  const times: number[] = []
  const pull = responseOrder.streamingPull(async (_requests, send) => {
    for (const ackId of ['first', 'second']) await send({ receivedMessages: [{ ackId }] })
  })
  const record = async () => void times.push(clock.monotonicMs() - beganMs)
  void pull((async function* () {})(), record, CALL)
  while (times.length < 2) {
    await new Promise(setImmediate)
    clock.advance(1)
  }
  return times
}

describe('the messages for a quiet stream', () => {
  it('follow the answer to a Publish, and later ones do not wait', async () => {
    expect(await sendingTimes(5)).toEqual([45, 45])
  })

  it('wait only briefly for a slow one, and not at all without one', async () => {
    expect(await sendingTimes(60_000)).toEqual([60, 60])
    expect(await sendingTimes()).toEqual([0, 0])
  })
})
