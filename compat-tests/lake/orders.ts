import assert from 'node:assert/strict'
import { pythonLines, rowsByDuckDb, rowsByPyarrow } from './readers.ts'
import { PLAIN_JSON, type Site } from './site.ts'

export const PARTITIONS = 3
const IN_TRANSACTION = 60

/** Of a sink that reads them. */
export const FOR_ORDERS = {
  ...PLAIN_JSON,
  'ottla.partition.field': '_partition',
  'ottla.offset.field': '_offset',
  'ottla.key.field': '_key',
  'behavior.on.null.values': 'ignore',
  'errors.tolerance': 'all',
}

/** A topic with gaps: markers, aborted transactions, tombstones, and records that are no JSON. */
export class Orders {
  /** The sum of the ends of its partitions. */
  end = 0
  readonly #site: Site
  readonly #topic: string
  readonly #expected: string[] = []
  readonly #keys: string[] = []
  #count = 0

  constructor(site: Site, topic: string) {
    this.#site = site
    this.#topic = topic
  }

  /** Every third is aborted. */
  async write(transactions: number): Promise<void> {
    const topic = this.#topic
    const producer = this.#site.kafka.producer({
      transactionalId: topic,
      createPartitioner:
        () =>
        ({ message }) =>
          message.partition ?? 0,
    })
    await producer.connect()
    for (let round = 0; round < transactions; round++) {
      const transaction = await producer.transaction()
      const isAborted = round % 3 === 1
      for (let partition = 0; partition < PARTITIONS; partition++) {
        const numbers = Array.from({ length: IN_TRANSACTION }, () => this.#count++)
        const messages = numbers.map((n) => ({ partition, key: `k${n}`, value: orderOf(n) }))
        const [sent] = await transaction.send({ topic, messages })
        for (const [index, n] of numbers.entries()) {
          const offset = Number(sent?.baseOffset) + index
          if (!isAborted && n % 17 > 1) this.#expected.push(rowOf(n, partition, offset))
          if (!isAborted && n % 17 !== 1) this.#keys.push(`"k${n}"`)
        }
        this.end += IN_TRANSACTION + 1
      }
      await (isAborted ? transaction.abort() : transaction.commit())
    }
    await producer.disconnect()
  }

  async assertEachOnce(folder: string, extension: string): Promise<void> {
    const expected = this.#expected.toSorted()
    assert.deepEqual((await rowsByDuckDb(folder, extension)).sort(), expected)
    assert.deepEqual((await rowsByPyarrow(folder)).sort(), expected)
  }

  /** Those of tombstones too. */
  async assertEachKeyOnce(folder: string): Promise<void> {
    const lines = await pythonLines('read_avro.py', [folder])
    assert.deepEqual(lines.map((line) => line.split('\t')[2]).sort(), this.#keys.toSorted())
  }
}

const membersOf = (n: number) =>
  `"id":${2n ** 62n + BigInt(n)},"shop":{"id":${n % 2}},"lines":[{"sum":${n}.5}]`

function orderOf(n: number): string | null {
  return n % 17 === 0 ? null : n % 17 === 1 ? 'no JSON' : `{${membersOf(n)}}`
}

function rowOf(n: number, partition: number, offset: number): string {
  return `{${membersOf(n)},"_partition":${partition},"_offset":${offset},"_key":"k${n}"}`
}
