import { Producer, type RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { MIB } from '../../../../config/keys/row.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Settings } from '../../validation/settings.ts'
import { codecOf } from './client-options.ts'
import type { Stage } from './conversion.ts'
import { OutputTopics } from './output-topics.ts'
import type { RunContext } from './run.ts'

type Options = NonNullable<Settings['errors']['deadLetters']>

const PREFIX = '__connect.errors.'
/** The Java exception that programs expect in the headers of a dead letter. */
const EXCEPTION = 'org.apache.kafka.connect.errors.DataException'
const MAX_MESSAGE_CHARACTERS = 2_000

/** Writes the bad records of a sink as they were read: at least once, and in the order given. */
export class DeadLetters {
  readonly #run: RunContext
  readonly #options: Options
  readonly #topics: OutputTopics
  readonly #producer: Producer
  #queued: Promise<unknown> = Promise.resolve()

  constructor(run: RunContext, options: Options) {
    const { client } = run
    this.#run = run
    this.#options = options
    this.#topics = new OutputTopics(run, async () => {
      const nodes = await client.withRetries(() => client.nodes())
      const replicationFactor = Math.min(options.replicationFactor, nodes.length)
      return { partitionCount: 1, replicationFactor }
    })
    const codec = codecOf(run.context.config)
    this.#producer = new Producer(client, { createsTopics: false, bufferBytes: 4 * MIB, codec })
  }

  /** Resolves when the dead letter is stored. */
  async send(raw: ReceivedRecord, stage: Stage, error: DataError): Promise<void> {
    const { reporter } = this.#run
    const queued = this.#queued.then(() => this.#queue(raw, this.#letterOf(raw, stage, error)))
    this.#queued = queued
    await (await queued).delivery
    reporter.counts.deadLetters++
    reporter.changed()
  }

  async #queue({ topic, partition, offset }: ReceivedRecord, letter: RecordToSend) {
    await this.#topics.admit(letter).catch((error: unknown) => {
      if (!(error instanceof DataError)) throw error
      const record = `The bad record at offset ${offset} of ${topic}-${partition}`
      throw new ConnectError(`${record} cannot become a dead letter: ${error.message}`)
    })
    return this.#producer.send(letter)
  }

  #letterOf(raw: ReceivedRecord, stage: Stage, error: DataError): RecordToSend {
    const { topic, hasHeaders } = this.#options
    const { key, value, timestampMs } = raw
    const headers = hasHeaders
      ? [...raw.headers, ...this.#headersOf(raw, stage, error)]
      : raw.headers
    return { topic, key, value, headers, ...(timestampMs >= 0 && { timestampMs }) }
  }

  #headersOf({ topic, partition, offset }: ReceivedRecord, stage: Stage, error: DataError) {
    const message = this.#run.redact(error.message).slice(0, MAX_MESSAGE_CHARACTERS)
    const texts = {
      topic,
      partition,
      offset,
      'connector.name': this.#run.context.name,
      'task.id': 0,
      stage: stage.name,
      'class.name': stage.className,
      'exception.class.name': EXCEPTION,
      'exception.message': message,
      'exception.stacktrace': `${EXCEPTION}: ${message}\n`,
    }
    return Object.entries(texts).map(([name, text]) => ({
      key: PREFIX + name,
      value: Buffer.from(String(text)),
    }))
  }
}
