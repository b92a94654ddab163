import { isObject, type JsonObject, parsedJson } from '../../../../base/json/json.ts'
import type { Clock, Logger, Timer } from '../../../../env/env.ts'
import { type Notice, noticesIn } from '../../../notices/notice.ts'
import { type Redact, redactJson } from '../limits/redact.ts'
import { type ConnectorTypes, type Counts, LOG_LEVELS, type LogLevel, type Task } from '../task.ts'

type Send = (report: ConnectorTypes['report']) => void

const INTERVAL_MS = 250
/** A sink measures its lag between batches, so it is unknown while one takes longer than this. */
const LAG_LIFETIME_MS = 30_000
/** Limits a plugin's progress, which is stored every second, and the fields of a log line. */
const MAX_CHARACTERS = 16 * 1024
/** Log lines are limited so that a topic full of bad records cannot fill the node's disk. */
const MAX_LINES_PER_SECOND = 100

/** Sends the progress and the log of a connector to its node, without secrets. */
export class Reporter {
  readonly counts: Counts
  waiting: string | null = null
  waitingForServer: string | null = null
  task: JsonObject = {}
  logLevel: LogLevel
  readonly #clock: Clock
  readonly #redact: Redact
  readonly #send: Send
  /** The notices that last as long as the process, by their text. */
  readonly #lasting = new Map<string, Notice>()
  #ofTopics: readonly Notice[] = []
  #lag: number | null = null
  #lagEnd: Timer | undefined
  #isStarted = false
  #isDue = false
  #sent = ''
  #lines = { sinceMs: 0, count: 0 }

  constructor(
    clock: Clock,
    { counts, logLevel }: Pick<Task, 'counts' | 'logLevel'>,
    redact: Redact,
    send: Send,
  ) {
    this.counts = { ...counts }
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
    const { counts, lag } = this
    const waiting = this.waitingForServer ?? this.waiting
    const { notices: ofPlugin, ...facts } = this.task
    const notices = [...this.#ofTopics, ...noticesIn(ofPlugin), ...this.#lasting.values()]
    const task = this.#plain(facts)
    const progress = { counts, lag, waiting: waiting && this.#redact(waiting), task }
    const text = JSON.stringify([progress, notices])
    if (text !== this.#sent) {
      this.#send({ progress, notices: notices.map((each) => this.#redacted(each)), isStarted })
    }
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

  /** Adds a notice that stays until the process ends. There must be few different ones. */
  add(notice: Notice): void {
    this.#lasting.set(notice.text, notice)
    this.changed()
  }

  /** These notices replace those of the last call. */
  warnOfTopics(notices: readonly Notice[]): void {
    const logged = new Set(this.#ofTopics.map(({ text }) => text))
    for (const { text } of notices) if (!logged.has(text)) this.logger().warn({}, text)
    this.#ofTopics = notices
    this.changed()
  }

  /** Commands are made without secrets, and a replacement would break their quoting. */
  #redacted(notice: Notice): Notice {
    return { ...notice, subject: this.#redact(notice.subject), text: this.#redact(notice.text) }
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
