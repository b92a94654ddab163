import { ErrorCode, KafkaError } from '#protocol'
import type { TopicConfig } from '../../../config/topic-config.ts'
import { DiskError } from '../../../env/env.ts'
import { EXPECTED_OFFSET_HEADER } from '../../../records/expected-offset.ts'
import type { LogContext } from '../log-context.ts'
import type { IndexedLog, KeySource } from './indexed-log.ts'
import { KeyIndex } from './key-index.ts'
import type { KeyPage, KeyQuery } from './key-query.ts'
import { removeRuns } from './load-runs.ts'
import { readKey } from './read-key.ts'

/** Creates and removes the key index of a log, as `ottla.key.index` says. */
export class IndexLifecycle {
  index: KeyIndex | undefined
  readonly #context: LogContext
  readonly #log: IndexedLog
  /** Whether the folder may have files of an index that nobody is removing. */
  #hasFiles: boolean
  #removal: Promise<void> | undefined

  constructor(context: LogContext, log: IndexedLog, hasFiles: boolean) {
    this.#context = context
    this.#log = log
    this.#hasFiles = hasFiles
  }

  /** True if there is an index, or a removal of its files, that `close` must wait for. */
  get isUsed(): boolean {
    return this.index !== undefined || this.#removal !== undefined
  }

  follow(config: TopicConfig, source: KeySource | undefined): void {
    const { index } = this
    const isWanted = config['ottla.key.index']
    if (source === undefined) return
    if (!this.#log.isOpen && !this.#log.isPaused) return
    if (isWanted && index === undefined) {
      const files = this.#removal ?? (this.#hasFiles ? Promise.resolve() : undefined)
      this.#hasFiles = true
      this.index = new KeyIndex(this.#context, this.#log, source, files)
      this.index.review()
    } else if (!isWanted && this.#hasFiles) {
      this.index = undefined
      this.#hasFiles = false
      this.#removal = this.#remove(index?.stop() ?? this.#removal)
    } else if (index?.isOutdated) index.review()
  }

  async #remove(stopped: Promise<void> | undefined): Promise<void> {
    const { disk, logger } = this.#context.env
    const { directory } = this.#log
    await stopped
    try {
      await removeRuns(disk, directory)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // The failure is harmless, since the next start removes the files.
      logger.warn({ err: error, directory }, 'old files could not be removed')
    }
  }

  async read(query: KeyQuery): Promise<KeyPage> {
    const { index } = this
    if (index === undefined) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the topic needs ottla.key.index=true')
    }
    return readKey({ context: this.#context, log: this.#log, source: index.source, index }, query)
  }

  /** Logs, once for the topic, that a producer relies on an index that it does not have. */
  warnOfCondition(topicId: string | undefined): void {
    const { topic } = this.#log
    if (!this.#context.keyIndexes.isFirstWarning(`unprotected ${topicId ?? topic}`)) return
    this.#context.env.logger.warn(
      { topic },
      `the header ${EXPECTED_OFFSET_HEADER} protects nothing here: the topic needs ottla.key.index=true`,
    )
  }

  /** Closes the index, and waits for its work on files. The log must be closed to appends. */
  async close(storesRest: boolean): Promise<void> {
    await (storesRest ? this.index?.close() : this.index?.stop())
    await this.#removal
  }
}
