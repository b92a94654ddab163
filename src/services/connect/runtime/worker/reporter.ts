import { isObject, type JsonObject, parsedJson } from '../../../../base/json/json.ts'
import type { Clock, Logger, Timer } from '../../../../env/env.ts'
import { warningsIn } from '../description.ts'
import { type Redact, redactJson } from '../limits/redact.ts'
import { type ConnectorTypes, type Counts, LOG_LEVELS, type LogLevel, type Task } from '../task.ts'

type Send = (report: ConnectorTypes['report']) => void

const INTERVAL_MS = 250
/** A sink measures its lag between batches, so it is unknown while one takes longer than this. */
const LAG_LIFETIME_MS = 30_000
/** Limits a plugin's progress, which is stored every second, and the fields of a log line. */
const MAX_CHARACTERS = 16 * 1024
const MAX_WARNING_CHARACTERS = 14 * 1024
const EARLIER = 'Before the task started again: '
const MORE_WARNINGS = 'The log has more warnings.'
/** Log lines are limited so that a topic full of bad records cannot fill the node's disk. */
const MAX_LINES_PER_SECOND = 100

/** Sends the progress and the log of a connector to its node, without secrets. */
export class Reporter {
  readonly counts: Counts
  waiting: string | null = null
  task: JsonObject = {}
  logLevel: LogLevel
  readonly #clock: Clock
  readonly #redact: Redact
  readonly #send: Send
  #earlierWarnings: readonly string[]
  readonly #ownWarnings = new Set<string>()
  #ofTopics: readonly string[] = []
  #lag: number | null = null
  #lagEnd: Timer | undefined
  #isStarted = false
  #isDue = false
  #sent = ''
  #lines = { sinceMs: 0, count: 0 }

  constructor(
    clock: Clock,
    { counts, warnings, logLevel }: Pick<Task, 'counts' | 'warnings' | 'logLevel'>,
    redact: Redact,
    send: Send,
  ) {
    this.counts = { ...counts }
    this.#earlierWarnings = warnings.map((each) => each.replace(EARLIER, ''))
    this.#clock = clock
    this.logLevel = logLevel
    this.#redact = redact
    this.#send = send
  }

  get lag(): number | null {
    return this.#lag
  }

  set lag(lag: number | null) {
    this.#lag = lag
    this.#lagEnd?.cancel()
    this.#lagEnd = this.#clock.after(LAG_LIFETIME_MS, () => {
      this.#lag = null
      this.changed()
    })
  }

  /** Reports that the task has started, which makes its state RUNNING. */
  start(): void {
    this.#isStarted = true
    this.#sent = ''
    this.flush()
  }

  /** Schedules a report, so that many changes are sent together. */
  changed(): void {
    if (this.#isDue) return
    this.#isDue = true
    this.#clock.after(INTERVAL_MS, () => {
      this.#isDue = false
      this.flush()
    })
  }

  flush(): void {
    const isStarted = this.#isStarted
    // An empty report before the start would remove the last attempt's error from the status.
    if (!isStarted && Object.keys(this.task).length === 0) return
    const { counts, lag, waiting } = this
    const warnings = this.#warnings()
    const task = this.#plain(warnings.length > 0 ? { ...this.task, warnings } : this.task)
    const progress = {
      counts,
      lag,
      waiting: waiting && this.#redact(waiting),
      rechecked: this.#ofTopics.length,
      task,
    }
    const text = JSON.stringify(progress)
    if (text !== this.#sent) this.#send({ progress, isStarted })
    this.#sent = text
  }

  logger(bound: object = {}): Logger {
    const at = (level: LogLevel) => (fields: object, message: string) => {
      if (this.#logs(level)) this.#log(level, { ...bound, ...fields }, message)
    }
    return {
      level: this.logLevel.toLowerCase(),
      trace: at('TRACE'),
      debug: at('DEBUG'),
      info: at('INFO'),
      warn: at('WARN'),
      error: at('ERROR'),
      isLevelEnabled: (level) => this.#logs(level.toUpperCase()),
      child: (fields) => this.logger({ ...bound, ...fields }),
    }
  }

  /** Returns a logger whose warnings and errors are also in the status. They must be few. */
  statusLogger(): Logger {
    const logger = this.logger()
    const at = (level: 'warn' | 'error') => (fields: object, message: string) => {
      logger[level](fields, message)
      this.#ownWarnings.add(message)
      this.changed()
    }
    return { ...logger, warn: at('warn'), error: at('error') }
  }

  /** These warnings replace those of the last call. */
  warnOfTopics(messages: readonly string[]): void {
    for (const message of messages) {
      if (!this.#ofTopics.includes(message)) this.logger().warn({}, message)
    }
    this.#ofTopics = messages
    this.changed()
  }

  /** Includes the previous process's warnings, since their cause may not occur again. */
  #warnings(): string[] {
    const present = [...this.#ofTopics, ...warningsIn(this.task), ...this.#ownWarnings].map(
      this.#redact,
    )
    const earlier = this.#earlierWarnings.filter((each) => !present.includes(each))
    // A warning that this process gives too is its own, and ends when its cause does.
    this.#earlierWarnings = earlier
    const all = [...present, ...earlier.map((each) => EARLIER + each)]
    let length = 0
    const fitting = all.filter((each) => {
      length += JSON.stringify(each).length
      return length <= MAX_WARNING_CHARACTERS
    })
    return fitting.length < all.length ? [...fitting, MORE_WARNINGS] : all
  }

  #logs(level: string): boolean {
    const levels: readonly string[] = LOG_LEVELS
    return levels.indexOf(level) >= levels.indexOf(this.logLevel)
  }

  #log(level: LogLevel, fields: object, message: string): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#lines.sinceMs >= 1_000) this.#lines = { sinceMs: nowMs, count: 0 }
    const count = ++this.#lines.count
    if (count <= MAX_LINES_PER_SECOND) {
      this.#send({ line: { level, fields: this.#plain(fields), message: this.#redact(message) } })
    } else if (count === MAX_LINES_PER_SECOND + 1) {
      const message = 'a connector logs too much, and the rest of this second is left out'
      this.#send({ line: { level: 'WARN', fields: {}, message } })
    }
  }

  #plain(fields: object): JsonObject {
    const text = JSON.stringify(fields, (_, value: unknown) => {
      if (value instanceof Error) return value.message
      return typeof value === 'bigint' ? String(value) : value
    })
    const json = text.length > MAX_CHARACTERS ? undefined : parsedJson(text)
    const safe = redactJson(json ?? { leftOutCharacters: text.length }, this.#redact)
    return isObject(safe) ? safe : {}
  }
}
