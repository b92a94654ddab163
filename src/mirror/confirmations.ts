import type { CopiedPartitionId } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { Copy } from '../broker/mirror/copy.ts'
import type { Cluster } from './cluster.ts'
import type { LedPartition } from './fetchers.ts'
import { problemOf } from './problems.ts'

const PARTITIONS_PER_CHANGE = 2_000

/**
 * Prepares the mirrored partitions that this broker leads, and confirms that to the controller. It
 * checks that they are empty before they become copies, and seals them before clients may write. A
 * step that fails is repeated with the next call.
 */
export class Confirmations {
  readonly #cluster: Cluster
  readonly #name: string
  readonly #busy = new Set<Copy>()
  #sealed: LedPartition[] = []
  #isReporting = false

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster
    this.#name = name
  }

  check(partitions: readonly LedPartition[]): void {
    const due = this.#taken(partitions)
    if (due.length > 0) void this.#doing(due, () => this.#reportChecked(due))
  }

  seal(partitions: readonly LedPartition[]): void {
    for (const led of this.#taken(partitions)) void this.#seal(led)
  }

  #taken(partitions: readonly LedPartition[]): LedPartition[] {
    const free = partitions.filter(({ copy }) => !this.#busy.has(copy))
    for (const { copy } of free) this.#busy.add(copy)
    return free
  }

  async #reportChecked(partitions: readonly LedPartition[]): Promise<void> {
    const filled = partitions.filter(({ copy }) => copy.endOffset > 0)
    for (const topicId of new Set(filled.map(({ topic }) => topic.topicId))) {
      await this.#cluster.alter(this.#name, { type: 'release', topicId })
    }
    await this.#confirm(
      'checking',
      partitions.filter(({ copy }) => copy.endOffset === 0),
    )
  }

  async #seal(led: LedPartition): Promise<void> {
    if (await led.copy.seal()) this.#sealed.push(led)
    else this.#busy.delete(led.copy)
    if (this.#isReporting) return
    this.#isReporting = true
    while (this.#sealed.length > 0) {
      const sealed = this.#sealed
      this.#sealed = []
      await this.#doing(sealed, () => this.#confirm('stopping', sealed))
    }
    this.#isReporting = false
  }

  async #confirm(state: 'checking' | 'stopping', led: readonly LedPartition[]): Promise<void> {
    const all = led.map(({ topic: { topicId }, partition }): CopiedPartitionId => {
      return { topicId, partition }
    })
    for (const partitions of inChunks(all, PARTITIONS_PER_CHANGE)) {
      await this.#cluster.alter(this.#name, { type: 'confirm', state, partitions })
    }
  }

  async #doing(partitions: readonly LedPartition[], work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      const fields = { mirror: this.#name, reason: problemOf(error) }
      this.#cluster.logger.debug(fields, 'the controller was not told of partitions')
    }
    for (const { copy } of partitions) this.#busy.delete(copy)
  }
}
