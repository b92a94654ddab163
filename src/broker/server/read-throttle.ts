import { FrameMemory } from '../../wire/frame-memory.ts'
import type { Connection } from './connection.ts'
import type { ConnectionReader, MemoryLine } from './connection-reader.ts'
import type { Reading } from './read-rules.ts'

/** Connections that resume reading per turn once memory is available again. */
const RESUMED_PER_TURN = 16
/** After this many calls of `sweep`, usually one a second, a lack of memory counts as lasting. */
const SWEEPS_OF_HIGH_LOAD = 3

/**
 * The memory for requests, and the line of connections that wait for it. If incomplete frames alone
 * filled the memory, none of it would ever be released. So one of them, the first in line, is read
 * until it is complete or its deadline closes the connection.
 */
export class ReadThrottle implements MemoryLine {
  readonly memory: FrameMemory
  firstInLine: ConnectionReader | undefined
  readonly #connections: ReadonlySet<Connection>
  readonly #nextTurn: (run: () => void) => void
  /** The connections that wait for memory, in the order in which they will resume. */
  readonly #line = new Set<ConnectionReader>()
  #isAdvanceDue = false
  #sweepsSinceStop = 0

  constructor(
    limitBytes: number,
    connections: ReadonlySet<Connection>,
    nextTurn: (run: () => void) => void,
  ) {
    this.#connections = connections
    this.#nextTurn = nextTurn
    this.memory = new FrameMemory(
      limitBytes,
      () => {
        for (const connection of connections) connection.memoryExhausted()
      },
      () => this.#released(),
    )
  }

  /** True if memory has been exhausted for some seconds. */
  get staysExhausted(): boolean {
    return this.memory.isExhausted && this.#sweepsSinceStop >= SWEEPS_OF_HIGH_LOAD
  }

  changed(reader: ConnectionReader, reading: Reading): void {
    if (reading === 'waits for memory') this.#line.add(reader)
    else this.#line.delete(reader)
    if (reading === 'waits' && reader === this.firstInLine) this.firstInLine = undefined
    this.#advanceLater()
  }

  frameCompleted(reader: ConnectionReader): void {
    if (reader !== this.firstInLine) return
    this.firstInLine = undefined
    this.#advanceLater()
  }

  /** Frees memory while it is exhausted. Must be called regularly. */
  sweep(): void {
    if (this.memory.isExhausted && this.#sweepsSinceStop++ > 0) this.#closeLongestWaiting()
  }

  /**
   * Closes the connections with the largest waiting requests until such requests hold at most half
   * of the memory, since they may wait forever.
   */
  #closeLongestWaiting(): void {
    const longestFirst = [...this.#connections]
      .filter(({ waitingRequestBytes, client }) => waitingRequestBytes > 0 && !client.isFollower)
      .sort((one, other) => other.waitingRequestBytes - one.waitingRequestBytes)
    let bytes = longestFirst.reduce((sum, each) => sum + each.waitingRequestBytes, 0)
    for (const connection of longestFirst) {
      if (bytes <= this.memory.limitBytes / 2) return
      const { waitingRequestBytes } = connection
      bytes -= waitingRequestBytes
      connection.close('a long request waits for too much memory', { waitingRequestBytes })
    }
  }

  #released(): void {
    if (!this.memory.isExhausted) {
      this.#sweepsSinceStop = 0
      this.firstInLine = undefined
    }
    this.#advanceLater()
  }

  /** The line moves at the end of the turn: a frame's memory is free for a moment as it starts. */
  #advanceLater(): void {
    if (this.#isAdvanceDue || this.#line.size === 0) return
    this.#isAdvanceDue = true
    this.#nextTurn(this.#advance)
  }

  readonly #advance = (): void => {
    this.#isAdvanceDue = false
    if (this.memory.isExhausted) this.firstInLine ??= this.#nextFrame()
    this.firstInLine?.update()
    const leftInLine = this.#line.size - RESUMED_PER_TURN
    for (const reader of this.#line) {
      if (this.#line.size <= leftInLine) return
      reader.update()
    }
  }

  /**
   * Returns the oldest incomplete frame beside which all other requests fit the limit. If the frames
   * in line are too large for that by themselves, it returns the largest.
   */
  #nextFrame(): ConnectionReader | undefined {
    const { usedBytes, limitBytes } = this.memory
    let countedBytes = usedBytes
    for (const { reader } of this.#connections) {
      countedBytes -= reader.heldBytes - countedBytesOf(reader)
    }
    let oldest: ConnectionReader | undefined
    let largest: ConnectionReader | undefined
    let lineBytes = 0
    for (const reader of this.#line) {
      if (!reader.isReceivingFrame) continue
      const bytes = countedBytesOf(reader)
      lineBytes += bytes
      if (largest === undefined || bytes > countedBytesOf(largest)) largest = reader
      if (countedBytes - bytes > limitBytes) continue
      if (oldest === undefined || reader.partialSinceMs < oldest.partialSinceMs) oldest = reader
    }
    return largest && lineBytes - countedBytesOf(largest) > limitBytes ? largest : oldest
  }
}

/**
 * Connections that hold little do not count, or long polls and throttled clients could stop the
 * line. Requests that wait for the disk always do, since all others would end up beside them.
 */
function countedBytesOf({ heldBytes, holdsMuch, isHeld }: ConnectionReader): number {
  return holdsMuch || isHeld ? heldBytes : 0
}
