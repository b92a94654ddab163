import { ZERO_UUID } from '#protocol'
import { producerIdOf, stampCrc, stampProducerId } from '../../records/batch.ts'

/** Fields with ids that brokers generate, and that therefore differ between brokers. */
const GIVEN_OUT = new Set(['clusterId', 'leader', 'memberId', 'producerId', 'sessionId', 'topicId'])
const NO_ID: ReadonlySet<unknown> = new Set(['', ZERO_UUID, -1, null, undefined])

/** Maps the ids that the recorded broker generated to those of the broker in the replay. */
export class CarriedIds {
  readonly #present = new Map<string, unknown>()

  /**
   * Records a pair of ids. Returns false if the field does not contain such an id in both
   * responses.
   */
  learn(field: string, recorded: unknown, present: unknown): boolean {
    if (!GIVEN_OUT.has(field) || isNone(field, recorded) || isNone(field, present)) return false
    this.#present.set(keyOf(field, recorded), present)
    return true
  }

  /** Replaces recorded ids by those of the present broker. */
  carried(value: unknown, field = ''): unknown {
    if (Buffer.isBuffer(value)) return field === 'records' ? this.#stamped(value) : value
    if (Array.isArray(value)) return value.map((each) => this.carried(each, field))
    if (typeof value === 'object' && value !== null) {
      return Object.fromEntries(
        Object.entries(value).map(([name, inner]) => [name, this.carried(inner, name)]),
      )
    }
    return this.#present.get(keyOf(field, value)) ?? value
  }

  #stamped(batch: Buffer): Buffer {
    const producerId = this.#present.get(keyOf('producerId', producerIdOf(batch, 0)))
    if (typeof producerId !== 'number') return batch
    stampProducerId(batch, producerId)
    stampCrc(batch)
    return batch
  }
}

/** Reports whether a value means "no id". For a fetch session that is 0, a valid producer id. */
function isNone(field: string, id: unknown): boolean {
  return NO_ID.has(id) || (field === 'sessionId' && id === 0)
}

/**
 * Text ids are unique, and also appear in fields of other names. The producer id has several names
 * too (`v3AndBelowProducerId`).
 */
function keyOf(field: string, id: unknown): string {
  if (typeof id === 'string') return id
  return `${/producerId$/i.test(field) ? 'producerId' : field} ${id}`
}
