import { ErrorCode } from '#protocol'
import { validatesSchemas } from '../../../config/schema-validation.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { Clock } from '../../../env/env.ts'
import { HEADER_BYTES } from '../../../records/batch.ts'
import { type Admission, admit } from '../../log/writing/append-check.ts'
import { type AppendResult, refuseAppend } from '../../log/writing/append-result.ts'
import { limitsBacklog } from '../backlog/partition-backlog.ts'
import type { Partition } from '../partition.ts'
import type { AppendRequest, PartitionAppend } from './append-request.ts'
import type { BackPressure } from './back-pressure.ts'
import { CheckedBatch, type Sender } from './checked-batch.ts'
import type { MisplacedKeys } from './misplaced-keys.ts'
import type { SchemaChecks } from './schema-checks.ts'
import { SenderWaits } from './sender-waits.ts'

/** The share of its timeout, and the least time, that a request may spend on schemas and keys. */
const CHECKS_PER_TIMEOUT = 1 / 3
const MIN_CHECKS_MS = 3_000

export function hasProducerChecks(config: TopicConfig): boolean {
  return validatesSchemas(config) || limitsBacklog(config) || config['ottla.key.index']
}

/** The checks that a topic may add for its producers: back-pressure, schemas and keys. */
export class ProducerChecks {
  readonly backPressure: BackPressure
  readonly schemas: SchemaChecks
  readonly misplacedKeys: MisplacedKeys
  readonly #clock: Clock
  readonly #waits: SenderWaits

  /** `clock` is the one that connections use. */
  constructor(
    clock: Clock,
    backPressure: BackPressure,
    schemas: SchemaChecks,
    misplacedKeys: MisplacedKeys,
  ) {
    this.#clock = clock
    this.#waits = new SenderWaits(clock)
    this.backPressure = backPressure
    this.schemas = schemas
    this.misplacedKeys = misplacedKeys
  }

  /** Prepares a batch for the checks. Returns undefined if its topic has none enabled. */
  begin(
    request: AppendRequest,
    partition: Partition,
    batch: Buffer,
    admitted: Admission | undefined,
    sender: Sender,
  ): CheckedBatch | undefined {
    if (!hasProducerChecks(partition.config)) return undefined
    request.arrivedMs ??= this.#clock.monotonicMs()
    return new CheckedBatch(request, partition, batch, admitted, sender, request.arrivedMs)
  }

  /**
   * Returns the refusal of the batch, or undefined if it may be appended now. If it sets `waiting`
   * instead, it must be called again after that.
   */
  refusalOf(checked: CheckedBatch): AppendResult | undefined {
    const { partition, batch, request } = checked
    checked.waiting = undefined
    const errorCode = partition.refusal(-1)
    if (errorCode !== ErrorCode.NONE) return refuseAppend(errorCode)
    // A batch without a whole header is refused by the log. A retry of a stored batch skips the
    // checks, because its producer must learn that it is stored.
    if (batch.length < HEADER_BYTES || partition.log.appends.isRetry(batch)) return undefined
    if (checked.refusal !== undefined) return checked.refusal
    const held = this.backPressure.refusalOf(checked)
    if (checked.isWaiting) return undefined
    const limitMs = Math.max(MIN_CHECKS_MS, request.timeoutMs * CHECKS_PER_TIMEOUT)
    // A request with acks=0 has no timeout, and a refusal would lose its records.
    checked.isOverdue = request.isAnswered && this.#waits.delayOf(checked) >= limitMs
    checked.refusal = held ?? this.schemas.refusalOf(checked)
    if (checked.refusal === undefined && !checked.isWaiting) lookUpKeys(checked, this.misplacedKeys)
    if (checked.waiting !== undefined) checked.waitFor(this.#waits.count(checked, checked.waiting))
    return checked.refusal
  }

  stop(): void {
    this.backPressure.stop()
    this.schemas.stop()
    this.misplacedKeys.stop()
  }
}

/** Reads what the key index will need for the append, and waits if that takes long. */
function lookUpKeys(checked: CheckedBatch, misplacedKeys: MisplacedKeys): void {
  const { log } = checked.partition
  if (log.keyIndex === undefined) return
  checked.admitted ??= admit(checked.batch, log.appends.currentRules())
  if (!Buffer.isBuffer(checked.admitted)) return
  const search = misplacedKeys.check(checked, checked.admitted)
  if (checked.refusal !== undefined) return
  const work = search ?? log.keyIndex.batches.lookAhead(checked.admitted)
  if (work !== undefined) checked.waitFor(work)
}

/** For each partition, the latest append by a writer in this process, which the next follows. */
const lastWaiting = new WeakMap<Partition, Promise<unknown>>()

/**
 * Checks and appends a batch for a writer in this process, as a Produce request would, in the order
 * of the calls. If the topic has no checks, the batch is appended before this returns.
 */
export async function appendChecked(
  request: AppendRequest,
  checks: ProducerChecks | undefined,
  partition: Partition,
  batch: Buffer,
  sender: Sender,
): Promise<PartitionAppend> {
  const checked = checks?.begin(request, partition, batch, undefined, sender)
  if (checks === undefined || checked === undefined) return request.append(partition, batch)
  const append = async () => {
    for (;;) {
      const refusal = checks.refusalOf(checked)
      if (refusal !== undefined) return request.refuseWith(partition, refusal)
      if (!checked.isWaiting) return request.append(partition, checked.batch, checked.admitted)
      await checked.waiting
    }
  }
  const appending = (lastWaiting.get(partition) ?? Promise.resolve()).then(append, append)
  lastWaiting.set(partition, appending)
  return appending
}
