/**
 * A node and its disk. With another disk the node no longer knows its votes, so it counts as a
 * different replica.
 */
export interface ReplicaKey {
  readonly id: number
  /** The id of the node's log directory, in 22 characters of base64url; empty if unknown. */
  readonly directoryId: string
}

/** Address of a node for other nodes. `name` is the name of its listener. */
export interface NodeEndpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

/** A replica that votes. `directoryId` is empty for a configured one that has not fetched yet. */
export interface Voter extends ReplicaKey {
  readonly endpoint: NodeEndpoint
}

/**
 * Reports whether both may be the same replica. An unknown directory matches any directory of the
 * node.
 */
export function fits(one: ReplicaKey, other: ReplicaKey): boolean {
  if (one.id !== other.id) return false
  return one.directoryId === '' || other.directoryId === '' || one.directoryId === other.directoryId
}

/** The replicas that vote, at most one per node. Immutable. */
export class VoterSet {
  readonly voters: readonly Voter[]

  constructor(voters: readonly Voter[]) {
    this.voters = [...voters].sort((left, right) => left.id - right.id)
  }

  get size(): number {
    return this.voters.length
  }

  get majority(): number {
    return Math.floor(this.voters.length / 2) + 1
  }

  byId(id: number): Voter | undefined {
    return this.voters.find((voter) => voter.id === id)
  }

  has(key: ReplicaKey): boolean {
    const voter = this.byId(key.id)
    return voter !== undefined && fits(voter, key)
  }

  isOnly(key: ReplicaKey): boolean {
    return this.size === 1 && this.has(key)
  }

  others(key: ReplicaKey): readonly Voter[] {
    return this.voters.filter((voter) => !fits(voter, key))
  }

  /** Returns the same voters, with the endpoints from `places` for those it contains. */
  placedAs(places: VoterSet): VoterSet {
    if (places.size === 0) return this
    return new VoterSet(
      this.voters.map((voter) => ({
        ...voter,
        endpoint: places.byId(voter.id)?.endpoint ?? voter.endpoint,
      })),
    )
  }

  /** Returns the same voters, of which the one with this id must have this directory. */
  pinned({ id, directoryId }: ReplicaKey): VoterSet {
    return new VoterSet(
      this.voters.map((voter) => (voter.id === id ? { ...voter, directoryId } : voter)),
    )
  }

  with(voter: Voter): VoterSet {
    return new VoterSet([...this.without(voter).voters, voter])
  }

  without({ id }: ReplicaKey): VoterSet {
    return new VoterSet(this.voters.filter((voter) => voter.id !== id))
  }
}

/**
 * The voter sets in the log, with their offsets. The latest is in force as soon as it is appended,
 * unless it is truncated.
 */
export class VoterHistory {
  /** `logged` has the addresses as they are in the log, `voters` those that this node uses. */
  #sets: { readonly offset: number; readonly voters: VoterSet; readonly logged: VoterSet }[]
  readonly #configured: VoterSet

  /**
   * `configured` is in force until the log names voters. After that the log determines who votes,
   * while the configuration still determines the addresses of the voters it names.
   */
  constructor(configured: VoterSet) {
    this.#configured = configured
    this.#sets = [{ offset: -1, voters: configured, logged: configured }]
  }

  get latest(): VoterSet {
    return this.#last.voters
  }

  /** Offset of the record with the latest set; -1 if there is no such record. */
  get latestOffset(): number {
    return this.#last.offset
  }

  /**
   * Returns the set that a snapshot up to `endOffset` must contain; undefined if the log below it
   * names none.
   */
  below(endOffset: number): VoterSet | undefined {
    const set = this.#sets.findLast(({ offset }) => offset < endOffset)
    return set === undefined || set.offset === -1 ? undefined : set.voters
  }

  /**
   * Returns the set in force at the high watermark and all later ones, which may still be
   * truncated.
   */
  mayCount(highWatermark: number): readonly VoterSet[] {
    const first = this.#sets.findLastIndex(({ offset }) => offset < highWatermark)
    return this.#sets.slice(Math.max(first, 0)).map(({ voters }) => voters)
  }

  add(offset: number, voters: VoterSet): void {
    this.#sets.push({ offset, voters: voters.placedAs(this.#configured), logged: voters })
  }

  /**
   * Returns the latest set with the new address of a voter; undefined if the log has that address,
   * or no such voter.
   */
  afterMove(key: ReplicaKey, told: NodeEndpoint | undefined): VoterSet | undefined {
    const { voters, logged } = this.#last
    const voter = logged.byId(key.id)
    if (told === undefined || voter === undefined || !fits(voter, key)) return undefined
    const endpoint = this.#configured.byId(key.id)?.endpoint ?? told
    const isSame = endpoint.host === voter.endpoint.host && endpoint.port === voter.endpoint.port
    return isSame ? undefined : voters.with({ ...voter, endpoint })
  }

  /** Called when the log has been truncated to `endOffset`. */
  truncate(endOffset: number): void {
    this.#sets = this.#sets.filter(({ offset }) => offset < endOffset)
  }

  /**
   * Drops sets that cannot be in force again. Everything below `offset` is committed, so of the
   * sets there only the last one is needed.
   */
  forget(offset: number): void {
    const first = this.#sets.findLastIndex((set) => set.offset < offset)
    if (first > 0) this.#sets = this.#sets.slice(first)
  }

  get #last() {
    const last = this.#sets.at(-1)
    if (last === undefined) throw new RangeError('a voter history is never empty')
    return last
  }
}
