import { ErrorCode } from '#protocol'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Partition } from '../partition.ts'
import type { Verification } from './verifications.ts'

/** The transaction in which a client writes. */
export interface TransactionalWriter {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** What the leader of a partition needs to ask a transaction coordinator. */
export interface VerificationHost {
  readonly config: BrokerConfig
  readonly coordinators: {
    /** Returns one code per partition, in order. Never rejects. */
    join(request: VerificationRequest): Promise<readonly ErrorCode[]>
  }
}

interface VerificationRequest extends TransactionalWriter {
  readonly verifyOnly: boolean
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

/**
 * How partitions are added to a transaction (KIP-890). `add`: by the write itself (transaction
 * version 2). `verify`: the client has added them before, and the coordinator is asked to confirm
 * it.
 */
export type Joining = 'add' | 'verify'

/**
 * Ensures that the partitions belong to the transaction, then calls `run` with one error code per
 * partition. The guarantee covers the synchronous part of `run`. Calls for the same producer and
 * partition run in order.
 */
export async function whenInTransaction<Result>(
  host: VerificationHost,
  writer: TransactionalWriter,
  joining: Joining,
  partitions: readonly Partition[],
  run: (codes: readonly ErrorCode[]) => Result | Promise<Result>,
): Promise<Result> {
  const { producerId, producerEpoch } = writer
  const turns = partitions.map(({ verifications }) => verifications.queue(producerId))
  const verifications: (Verification | undefined)[] = []
  try {
    for (const { come } of turns) await come
    for (const partition of partitions) {
      const isOpen = partition.log.hasOpenTransaction(producerId, producerEpoch)
      const { verifications: those } = partition
      verifications.push(
        isOpen ? undefined : those.begin(producerId, producerEpoch, joining === 'add'),
      )
    }
    return await run(await verify(host, writer, joining, partitions, verifications))
  } finally {
    verifications.forEach((verification, index) => {
      if (verification !== undefined) partitions[index]!.verifications.end(verification)
    })
    for (const turn of turns) turn.done()
  }
}

/** Asks the coordinator about the partitions that need it. Returns one code per partition. */
async function verify(
  host: VerificationHost,
  writer: TransactionalWriter,
  joining: Joining,
  partitions: readonly Partition[],
  verifications: readonly (Verification | undefined)[],
): Promise<readonly ErrorCode[]> {
  const requested = partitions.filter((_, index) => verifications[index] !== undefined)
  const responses =
    requested.length === 0 ? [] : await askCoordinator(host, writer, joining, requested)
  let next = 0
  return verifications.map((verification) => {
    if (verification === undefined) return ErrorCode.NONE
    const code = responses[next++]!
    verification.verified = code === ErrorCode.NONE
    return code
  })
}

async function askCoordinator(
  { config, coordinators }: VerificationHost,
  writer: TransactionalWriter,
  joining: Joining,
  requested: readonly Partition[],
): Promise<readonly ErrorCode[]> {
  const { transactionalId, producerId, producerEpoch } = writer
  const verifyOnly = joining === 'verify'
  if (verifyOnly && !config.get('transaction.partition.verification.enable')) {
    return requested.map(() => ErrorCode.NONE)
  }
  const partitions = requested.map(({ topic, index }) => ({ topic, partition: index }))
  const producer = { transactionalId, producerId, producerEpoch }
  return coordinators.join({ ...producer, verifyOnly, partitions })
}

/**
 * Converts a coordinator error to one that is suitable for a client that writes. Clients with
 * `knowsAbortable` abort the transaction on TRANSACTION_ABORTABLE, older ones on INVALID_TXN_STATE.
 * If the coordinator is temporarily unavailable, the error is NOT_ENOUGH_REPLICAS, which older
 * clients retry (KIP-890).
 */
export function refusalOfWrite(
  code: ErrorCode,
  joining: Joining,
  knowsAbortable: boolean,
): ErrorCode {
  switch (code) {
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH
    case ErrorCode.TRANSACTION_ABORTABLE:
      return knowsAbortable ? code : ErrorCode.INVALID_TXN_STATE
    case ErrorCode.CONCURRENT_TRANSACTIONS:
      return joining === 'add' ? code : ErrorCode.NOT_ENOUGH_REPLICAS
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.NOT_COORDINATOR:
    case ErrorCode.NETWORK_EXCEPTION:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.NOT_ENOUGH_REPLICAS
    default:
      return code
  }
}
