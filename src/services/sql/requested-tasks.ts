import type { KafkaClient } from '../../client/kafka-client.ts'
import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import { afterWorkOf } from '../../env/work-limit.ts'
import { HttpError } from '../../http/http-error.ts'
import { type EndUser, whenLoginEnds } from '../../http/listener-security.ts'
import { response } from '../../http/responses.ts'
import { Slots } from '../../http/slots.ts'
import { type Resources, Rights } from '../jobs/rights.ts'
import { OwnerRights } from '../owners.ts'
import type { ServiceContext } from '../service.ts'
import type { EventData, ReadingData } from './data.ts'
import { callerName, errorData, requireDuckDb, sqlIn, sqlRefusalFor } from './requests.ts'
import { type FormerQuery, startTask, type TaskOptions, type Tasks } from './tasks.ts'

/** Who has sent SQL, and the client that acts for them. */
export interface Caller {
  readonly request: HttpRequest
  readonly user: EndUser
  readonly client: KafkaClient
}

const DEFAULT_ROWS = 10_000
const TIMEOUT_KEY = 'ottla.sql.adhoc.timeout.ms'
const JSON_LINES = 'application/x-ndjson'
const PROGRESS_MS = 250
/** On an idle machine, a check and its wait for a slot take less than `ottla query` waits. */
const CHECK_MS = 25_000
const QUEUE_MS = 30_000
const MAX_CHECKS = 4
const MAX_CHECKS_OF_ONE = 2

/**
 * Runs SQL that a request waits for, each in a process that ends when its asker leaves. Methods
 * reject with `HttpError` or `JobError`.
 */
export class RequestedTasks {
  readonly #context: ServiceContext
  readonly #queries: Slots
  readonly #checks = new Slots('checks', MAX_CHECKS, MAX_CHECKS_OF_ONE)
  readonly #running = new Set<Promise<unknown>>()

  constructor(context: ServiceContext) {
    const { config } = context
    this.#context = context
    this.#queries = new Slots(
      'queries',
      config.get('ottla.sql.adhoc.max.running'),
      config.get('ottla.sql.adhoc.max.running.per.user'),
    )
  }

  /** Answers an ad hoc query: with its result, or with lines of progress before it. */
  async answer(caller: Caller): Promise<HttpResponse> {
    const { config } = this.#context
    const { sql, maxRows = DEFAULT_ROWS } = await sqlIn(caller.request)
    if (typeof maxRows !== 'number' || !Number.isInteger(maxRows) || maxRows < 0) {
      throw new HttpError(400, 'maxRows must be a whole number')
    }
    let progress: ReadingData | null = null
    const reported = (reading: ReadingData) => {
      progress = reading
    }
    const given = { maxRows, maxBytes: config.get('ottla.sql.adhoc.max.result.bytes') }
    const limit = { ms: config.get(TIMEOUT_KEY), suffix: ` (${TIMEOUT_KEY})` }
    const result = this.#run(caller, this.#queries, limit, { name: 'ask', sql, given, reported })
    if (!caller.request.header('accept')?.includes(JSON_LINES)) {
      return response(200, 'application/json', await result)
    }
    const { clock } = caller.client.world
    const last = result.then((json) => ['{"result":', json, '}\n'], lineOfError)
    async function* lines() {
      for (;;) {
        const end = await within(clock, PROGRESS_MS, last, () => undefined)
        if (end !== undefined) return yield* end
        yield lineOf({ progress })
      }
    }
    return response(200, JSON_LINES, lines())
  }

  /** Checks the script of a query. It waits for a slot, since users create several at once. */
  async check(caller: Caller, sql: string, former?: FormerQuery): Promise<Resources> {
    const { clock } = caller.client.world
    const endMs = clock.monotonicMs() + QUEUE_MS
    const name = callerName(caller.user, caller.request)
    while (!this.#checks.hasRoom(name) && clock.monotonicMs() < endMs) await pause(clock, 50)
    const limit = { ms: CHECK_MS, suffix: ' to check the script. Split it, or try again later' }
    return this.#run(caller, this.#checks, limit, { name: 'check', sql, given: { former } })
  }

  /** Resolves when all worker processes are gone. Close the port first, which ends them. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#running)
  }

  /** Runs a task in a worker. Throws `HttpError` if DuckDB is missing or no slot is free. */
  #run<Name extends 'ask' | 'check'>(
    { request, user, client }: Caller,
    slots: Slots,
    limit: { readonly ms: number; readonly suffix: string },
    task: Omit<TaskOptions<Name>, 'title' | 'client' | 'rights'>,
  ): Promise<Tasks[Name]['result']> {
    requireDuckDb()
    const caller = callerName(user, request)
    slots.mustHaveRoom(caller)
    const own = { title: task.name, client, rights: new Rights(new OwnerRights(user)) }
    const worker = startTask(this.#context, { ...task, ...own })
    const free = slots.take(caller)
    const { clock } = client.world
    const message = `it takes longer than ${limit.ms / 1_000} s${limit.suffix}`
    const expire = () => worker.kill({ kind: 'limit', message })
    // The key of an ad hoc query limits how long its asker waits, and a check's limit its work.
    const deadline =
      task.name === 'ask'
        ? clock.after(limit.ms, expire)
        : afterWorkOf(clock, worker, limit.ms, expire)
    const ended = Promise.allSettled([worker.result]).then(() => {
      deadline.cancel()
      this.#running.delete(ended)
    })
    this.#running.add(ended)
    whenLoginEnds(user, request, (_, message) => worker.kill({ kind: 'denied', message }))
    // A result that waits to be read takes memory, so it keeps its slot.
    request.onClose(() => {
      worker.kill({ kind: 'unavailable', message: 'it was cancelled' })
      void ended.then(free)
    })
    return worker.result
  }
}

function lineOf(event: EventData): string {
  return `${JSON.stringify(event)}\n`
}

function lineOfError(error: unknown): string[] {
  const refusal = sqlRefusalFor(error)
  if (refusal === undefined) throw error
  return [lineOf({ error: errorData(refusal) })]
}
