import { deepEqual } from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { listTopics } from '../../src/client/topics.ts'
import { isHarm, type Notice } from '../../src/services/notices/notice.ts'
import { partitionRange, readState } from '../../src/services/state/read-state.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { type Config, configIn, type Site } from './site.ts'

/** Waits until two values are equal, and else fails with their difference. */
export async function untilEqual(probe: () => Promise<[unknown, unknown]>): Promise<void> {
  const isEqual = async () => isDeepStrictEqual(...(await probe()))
  await until('they are equal', isEqual, timeoutMs, 200).catch(async () =>
    deepEqual(...(await probe())),
  )
}

/** The source of the guide. Its database, its slot and the prefix of its topics have its name. */
export class Source {
  readonly name: string
  readonly #site: Site

  constructor(site: Site, name: string) {
    this.name = name
    this.#site = site
  }

  async create(tables: string, config: Config = {}): Promise<void> {
    const { name } = this
    await this.#site.server.query(`create database ${name}`)
    await this.sql(`alter default privileges grant select on tables to pipeline; ${tables}`)
    if (!tables.includes('publication'))
      await this.sql('create publication dbz_publication for all tables')
    await this.start(config)
  }

  async start(config: Config): Promise<void> {
    const { name } = this
    await this.call('PUT', '/config', {
      ...configIn('pipeline'),
      // The checks make stale rows with a truncate.
      'skipped.operations': 't',
      'ottla.tolerated.gaps': 'all',
      ...{ 'database.hostname': '127.0.0.1', 'database.port': `${this.#site.server.port}` },
      ...{ 'database.dbname': name, 'slot.name': name, 'topic.prefix': name, ...config },
    })
    await this.streams()
  }

  sql(text: string) {
    return this.#site.server.query(text, { database: this.name })
  }

  call(method: string, part = '', body?: object) {
    return this.#site.call('connect', method, `/connectors/${this.name}${part}`, body)
  }

  async progress(): Promise<{ notices: Notice[]; phase: string | null; details: Config }> {
    return (await this.#site.call('connect', 'GET', '/connectors?expand=progress'))[this.name]
      .progress
  }

  /** Waits until the end of the snapshot is committed, and the status shows that. */
  async streams(deadlineMs = timeoutMs): Promise<void> {
    const isDone = async () => {
      const [stored] = (await this.call('GET', '/offsets')).offsets
      const { details } = await this.progress()
      return (
        stored &&
        !stored.offset.snapshot &&
        details['phase'] === 'streaming' &&
        'slotLagBytes' in details
      )
    }
    await until(`${this.name} streams`, isDone, deadlineMs, 200).catch(this.#withStatus)
  }

  async harms(): Promise<Notice[]> {
    return (await this.progress()).notices.filter(isHarm)
  }

  harm(pattern: RegExp): Promise<Notice> {
    const find = async () => (await this.harms()).find(({ text }) => pattern.test(text))
    return until(`a notice like ${pattern}`, find, timeoutMs, 200).catch(this.#withStatus)
  }

  async snapshot(): Promise<void> {
    await this.#site.shell(`ottla connector snapshot ${this.name} --wait`)
    await this.streams()
  }

  /** Runs the remedy of a notice, or `choice` for one without any, and waits until no harm is left. */
  async mend(pattern: RegExp, choice?: string): Promise<void> {
    const { remedy } = await this.harm(pattern)
    deepEqual(remedy.length, choice ? 0 : 1)
    await this.#site.shell(`set -e; NAME=${this.name}; ${choice ?? remedy[0]}`)
    await this.streams()
    await untilEqual(async () => [await this.harms(), []])
  }

  /** Counts the keys of a topic that have a row, and its tombstones. */
  async count(topic = `${this.name}.public.t`): Promise<{ rows: number; deletes: number }> {
    const { client } = this.#site
    const { partitionCount = 0 } =
      (await listTopics(client)).find(({ name }) => name === topic) ?? {}
    const keys = new Set<string>()
    let deletes = 0
    for (let partition = 0; partition < partitionCount; partition++) {
      const range = await partitionRange(client, { topic, partition })
      for await (const records of readState(client, topic, { partition, ...range })) {
        for (const { key, value } of records) {
          keys[value === null ? 'delete' : 'add'](`${partition} ${key?.toString('latin1')}`)
          if (value === null) deletes++
        }
      }
    }
    return { rows: keys.size, deletes }
  }

  readonly #withStatus = async (error: Error): Promise<never> => {
    throw new Error(`${error.message}: ${JSON.stringify(await this.progress())}`)
  }
}
