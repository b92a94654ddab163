/** `info` means that the outcome is unknown. */
export type Outcome = 'ok' | 'fail' | 'info'

/** A partition as clients name it: topic and index. A recreated topic gets other keys. */
export type Key = string

export interface SeenRecord {
  readonly offset: number
  readonly value: string
}

export interface SeenBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly isTransactional: boolean
  /** Undefined unless the batch is a transaction marker. */
  readonly marker: 'commit' | 'abort' | undefined
  /** True for batches that consumers do not return: control batches and aborted transactions. */
  readonly isHidden: boolean
}

export interface Send {
  readonly action: 'send'
  readonly key: Key
  readonly acks: -1 | 1
  readonly values: readonly string[]
  /** -1 unless the send succeeded. */
  readonly baseOffset: number
}

export interface Poll {
  readonly action: 'poll'
  readonly key: Key
  /** `final`: the reading of the whole log after all faults. */
  readonly phase: 'run' | 'final'
  /** With a manual assignment, only this reader moves the position. */
  readonly assignment: 'manual' | 'group'
  readonly isolation: 'uncommitted' | 'committed'
  readonly position: number
  readonly records: readonly SeenRecord[]
  readonly batches: readonly SeenBatch[]
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
}

/** The reader deliberately changed its position. */
export interface Seek {
  readonly action: 'seek'
  readonly key: Key
  readonly position: number
}

/** A result of ListOffsets. */
export interface Bound<N extends 'earliest' | 'latest'> {
  readonly action: N
  readonly key: Key
  readonly offset: number
}

export interface DeleteRecords {
  readonly action: 'deleteRecords'
  readonly key: Key
  readonly beforeOffset: number
}

export interface Commit {
  readonly action: 'commit'
  readonly group: string
  readonly generation: number
  readonly key: Key
  readonly offset: number
}

/** A result of OffsetFetch; -1 if nothing is committed. */
export interface Committed {
  readonly action: 'committed'
  readonly group: string
  readonly key: Key
  readonly offset: number
}

/**
 * A member received its assignment. With the consumer protocol (KIP-848), the generation is its
 * member epoch.
 */
export interface Own {
  readonly action: 'own'
  readonly protocol: 'classic' | 'consumer'
  readonly group: string
  readonly generation: number
  readonly member: string
  readonly keys: readonly Key[]
}

/** A member of a share group received records, which are locked for it. */
export interface Acquire {
  readonly action: 'acquire'
  readonly group: string
  readonly key: Key
  readonly offsets: readonly number[]
}

/**
 * A member of a share group acknowledged records: they are done, or released for another delivery.
 */
export interface Settle {
  readonly action: 'settle'
  readonly group: string
  readonly key: Key
  readonly offsets: readonly number[]
  readonly isDone: boolean
}

/** `topicId` is undefined for a topic that does not exist or whose id is unknown. */
export interface TopicFact<N extends 'createTopic' | 'deleteTopic' | 'seeTopic'> {
  readonly action: N
  readonly topic: string
  readonly topicId: string | undefined
}

/** A producer initialised a transactional id. Id and epoch are -1 unless it succeeded. */
export interface Init {
  readonly action: 'init'
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** A record written in a transaction. */
export interface Written {
  readonly key: Key
  readonly value: string
  /** Time of the first attempt. */
  readonly sentAtMs: number
  readonly isAcked: boolean
}

/**
 * A transaction with everything that happened in it. `ok`: ended as requested; `fail`: certainly
 * not committed. `wasAsked` and `endAskedAtMs` belong to its first EndTxn; they are undefined and
 * Infinity if it was left open.
 */
export interface Transaction {
  readonly action: 'transaction'
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly wasAsked: 'commit' | 'abort' | undefined
  readonly endAskedAtMs: number
  readonly writes: readonly Written[]
  /** Records that its read_committed consumer returned. */
  readonly reads: readonly { readonly key: Key; readonly value: string }[]
}

export interface Crash {
  readonly action: 'crash'
  readonly kind: 'process' | 'power'
  readonly flushPolicy: 'sync' | 'os'
}

/** How long after the end of the faults a reader took to reach the end of the partition. */
export interface Drained {
  readonly action: 'drained'
  readonly key: Key
  readonly tookMs: number
  readonly isAtEnd: boolean
}

/** Resources still in use after all clients have left; all counts must be 0. */
export interface Quiet {
  readonly action: 'quiet'
  readonly counts: Readonly<Record<string, number>>
}

/** A fetch from a partition in which no records are deleted got OFFSET_OUT_OF_RANGE. */
export interface OutOfRange {
  readonly action: 'outOfRange'
  readonly key: Key
  readonly position: number
}

/** A look at one replica and the bucket at the same moment. */
export interface Tiers {
  readonly action: 'tiers'
  readonly key: Key
  readonly logStartOffset: number
  readonly localStartOffset: number
  /** The offsets that the manifest lists and whose objects exist, in order. */
  readonly stored: readonly { readonly baseOffset: number; readonly endOffset: number }[]
}

/** A broker was restarted while the bucket did not answer. `stuck` is what did not happen then. */
export interface BucketHangs {
  readonly action: 'bucketHangs'
  readonly stuck: readonly string[]
}

/** A conditional append. In a transaction, `ok` means committed, and `fail` certainly not. */
export interface Raise {
  readonly action: 'raise'
  readonly key: Key
  /** The key of the record. */
  readonly counter: string
  readonly value: string
  readonly expectedOffset: number
  /** -1 unless it succeeded. */
  readonly offset: number
  readonly isTransactional: boolean
}

/** The latest record of a counter, as the key index has it. */
export interface ReadKey {
  readonly action: 'readKey'
  readonly key: Key
  readonly counter: string
  readonly latest: SeenRecord | undefined
}

export type Action =
  | Send
  | Poll
  | Seek
  | Bound<'earliest'>
  | Bound<'latest'>
  | DeleteRecords
  | Commit
  | Committed
  | Own
  | Acquire
  | Settle
  | TopicFact<'createTopic'>
  | TopicFact<'deleteTopic'>
  | TopicFact<'seeTopic'>
  | Init
  | Transaction
  | Crash
  | Drained
  | Quiet
  | OutOfRange
  | Tiers
  | BucketHangs
  | Raise
  | ReadKey

export type Operation<A extends Action = Action> = A & {
  readonly index: number
  readonly process: string
  readonly outcome: Outcome
  readonly invokedAtMs: number
  /** Infinity if the outcome is unknown. */
  readonly endedAtMs: number
  /** Number of declared losses so far. What was read in one era may be missing in the next. */
  readonly era: number
}

type ActionNamed<N extends Action['action']> = Extract<Action, { readonly action: N }>

/**
 * What clients did and saw: one entry per operation, in the order in which they ended. Values are
 * unique per key; a client that crashed continues under another process name.
 */
export class History {
  readonly operations: Operation[] = []
  readonly #crashes: Operation<Crash>[] = []
  readonly #logStarts = new Map<Key, number>()
  #era = 0

  add(
    action: Action,
    facts: { process: string; outcome: Outcome; invokedAtMs: number; endedAtMs: number },
  ): void {
    const index = this.operations.length
    if (action.action === 'crash') {
      if (isDeclaredLoss(action)) this.#era++
      this.#crashes.push({ index, era: this.#era, ...action, ...facts })
    }
    this.operations.push({ index, era: this.#era, ...action, ...facts })
    if (facts.outcome !== 'ok') return
    if (action.action === 'earliest') this.#logStarts.set(action.key, action.offset)
    if (action.action === 'poll') this.#logStarts.set(action.key, action.logStartOffset)
  }

  of<N extends Action['action']>(...names: readonly N[]): Operation<ActionNamed<N>>[] {
    const wanted: readonly string[] = names
    // The type guard holds because the name determines the action.
    return this.operations.filter((operation): operation is Operation<ActionNamed<N>> =>
      wanted.includes(operation.action),
    )
  }

  ok<N extends Action['action']>(...names: readonly N[]): Operation<ActionNamed<N>>[] {
    return this.of(...names).filter(({ outcome }) => outcome === 'ok')
  }

  /** Reports whether a send was acknowledged and no later crash was allowed to lose it. */
  isOwed(send: Operation<Send>): boolean {
    if (send.outcome !== 'ok') return false
    return !this.#crashes.some(
      (crash) => crash.index > send.index && (send.acks !== -1 || isDeclaredLoss(crash)),
    )
  }

  /** Returns the last known log start offset. */
  logStart(key: Key): number {
    return this.#logStarts.get(key) ?? 0
  }

  toJsonLines(): string {
    return this.operations.map((operation) => `${JSON.stringify(operation)}\n`).join('')
  }
}

/**
 * Names the log of a partition. A declared loss begins a new one, because it may revert what was
 * read.
 */
export function logOf({ key, era }: { readonly key: Key; readonly era: number }): string {
  return `${key} in era ${era}`
}

function isDeclaredLoss(crash: Crash): boolean {
  return crash.kind === 'power' && crash.flushPolicy === 'os'
}
