/** Implements `errors.retry.*` (KIP-298) for a converter whose registry does not answer. */
import { ConnectError, RetriableError } from '../../errors.ts'
import type { Converter } from '../../plugins/task.ts'
import type { RunContext } from './run.ts'

/** The first and the longest delay are the same as in Kafka Connect. */
const FIRST_DELAY_MS = 300
const MAX_DELAY_MS = 60_000
const MAX_TIMER_MS = 2 ** 31 - 1

type Run = Pick<RunContext, 'context' | 'reporter' | 'stopping'>

/**
 * Wraps a converter in retries, if a key `errors.retry.*` is set. After the timeout, the task fails
 * whatever `errors.tolerance` is, because an outage is not the fault of a record.
 */
export function addRetries(converter: Converter, run: Run): Converter {
  const { 'errors.retry.timeout': timeout, 'errors.retry.delay.max.ms': delay } = run.context.config
  if (timeout === undefined && delay === undefined) return converter
  const timeoutMs = Number(timeout) >= 0 ? Number(timeout) : Infinity
  const maxDelayMs = Math.min(Number(delay ?? MAX_DELAY_MS), MAX_TIMER_MS)
  const { reporter, stopping, context } = run

  async function retried<Result>(first: Promise<Result>, again: () => Result | Promise<Result>) {
    const deadlineMs = context.clock.monotonicMs() + timeoutMs
    for (let attempt = 0; ; attempt++) {
      try {
        return await (attempt === 0 ? first : again())
      } catch (error) {
        if (!(error instanceof RetriableError) || stopping.aborted) throw error
        const leftMs = deadlineMs - context.clock.monotonicMs()
        if (leftMs <= 0) {
          throw new ConnectError(`${error.message}, and errors.retry.timeout=${timeout} is over`)
        }
        reporter.waiting = error.message
        reporter.changed()
        await pauseUnlessStopped(run, Math.min(FIRST_DELAY_MS * 2 ** attempt, maxDelayMs, leftMs))
      }
    }
  }

  function withRetries<Given, Result>(
    call: (topic: string, given: Given) => Result | Promise<Result>,
  ) {
    return (topic: string, given: Given) => {
      const result = call(topic, given)
      if (!(result instanceof Promise)) return result
      const { waiting } = reporter
      return retried(result, () => call(topic, given)).finally(() => {
        reporter.waiting = waiting
      })
    }
  }

  return {
    toBytes: withRetries(converter.toBytes.bind(converter)),
    fromBytes: withRetries(converter.fromBytes.bind(converter)),
  }
}

function pauseUnlessStopped({ context, stopping }: Run, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel()
      stopping.removeEventListener('abort', end)
      resolve()
    }
    const timer = context.clock.after(delayMs, end)
    stopping.addEventListener('abort', end)
  })
}
