import type { MetadataRecord } from '#protocol'
import { assert } from '../../base/assert.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import type { ClusterImage, ImageDelta, MetadataView } from './image.ts'
import { imageRecords } from './image-records.ts'
import { MetadataDelta } from './metadata-delta.ts'
import { emptyImage, type MetadataImage } from './metadata-image.ts'

/** The most ids of deleted topics that are remembered. The oldest are forgotten. */
const MAX_DELETED_IDS = 100_000

/**
 * Holds the latest committed image of the cluster and tells listeners what has changed. Only the
 * metadata log changes it.
 *
 * Listeners are not called before `announce`, because a start replays the whole log, and they must
 * not create what a later record deletes. `announce` reports everything that exists as created;
 * from then on every batch is reported.
 */
export class MetadataStore implements MetadataView {
  #image: MetadataImage
  #announced = false
  /**
   * What has been replayed since `#image`. A start replays thousands of batches, and an image after
   * each would take most of its time.
   */
  #replayed: { readonly delta: MetadataDelta; endOffset: number } | undefined
  readonly #listeners: ((image: ClusterImage, delta: ImageDelta) => void)[] = []
  readonly #deletedIds = new Set<string>()

  constructor(clusterId: string) {
    this.#image = emptyImage(clusterId)
  }

  get current(): MetadataImage {
    if (this.#replayed !== undefined) {
      const { delta, endOffset } = this.#replayed
      this.#replayed = undefined
      this.#image = delta.finish(endOffset).image
    }
    return this.#image
  }

  subscribe(listener: (image: ClusterImage, delta: ImageDelta) => void): void {
    this.#listeners.push(listener)
  }

  sawDeletion(topicId: string): boolean {
    return this.#deletedIds.has(topicId)
  }

  #noteDeletion(topicId: string): void {
    this.#deletedIds.add(topicId)
    keepNewest(this.#deletedIds, MAX_DELETED_IDS)
  }

  /** Starts calling the listeners. They first see everything that exists as created. */
  announce(): void {
    assert(!this.#announced, 'the metadata is announced once')
    this.#announced = true
    const image = this.current
    const created = [...image.topicsById.values()]
    const brokerConfigsChanged = image.brokerConfigs.size > 0
    const brokersChanged = image.brokers.size > 0
    const delta = { created, changed: [], deleted: [], brokerConfigsChanged, brokersChanged }
    this.#publish({ image, delta })
  }

  /**
   * Applies one committed batch, whose first record has `baseOffset`. Listeners see all of it at
   * once.
   */
  committed(records: readonly MetadataRecord[], baseOffset: number): void {
    for (const record of records) {
      if (record.type === 'RemoveTopicRecord') this.#noteDeletion(record.topicId)
    }
    if (this.#announced) {
      this.#publish(applyRecords(this.current, records, baseOffset))
      return
    }
    const endOffset = baseOffset + records.length
    this.#replayed ??= { delta: new MetadataDelta(this.#image), endOffset }
    this.#replayed.endOffset = endOffset
    replay(this.#replayed.delta, records, baseOffset)
  }

  /** Replaces the whole state with a snapshot of the log up to `endOffset` (exclusive). */
  load(records: Iterable<MetadataRecord>, endOffset: number): void {
    const before = this.current
    const fresh = new MetadataDelta(emptyImage(before.clusterId))
    for (const record of records) fresh.replay(record, endOffset)
    const { image, delta } = fresh.finish(endOffset)
    const deleted = [...before.topicsById.values()].filter(
      (topic) => !image.topicsById.has(topic.topicId),
    )
    for (const { topicId } of deleted) this.#noteDeletion(topicId)
    this.#publish({
      image: { ...image, controllerId: before.controllerId },
      delta: {
        created: delta.created.filter((topic) => !before.topicsById.has(topic.topicId)),
        changed: delta.created.filter((topic) => before.topicsById.has(topic.topicId)),
        deleted,
        brokerConfigsChanged: true,
        brokersChanged: true,
      },
    })
  }

  leaderChanged(leaderId: number): void {
    const image = { ...this.current, controllerId: leaderId }
    const nothing = { created: [], changed: [], deleted: [] }
    const delta = { ...nothing, brokerConfigsChanged: false, brokersChanged: false }
    this.#publish({ image, delta })
  }

  /** Returns the latest image as the records of a snapshot, and the end offset of that snapshot. */
  snapshot(): { records: Iterable<MetadataRecord>; endOffset: number } {
    return { records: imageRecords(this.current), endOffset: this.current.offset }
  }

  #publish({ image, delta }: { image: MetadataImage; delta: ImageDelta }): void {
    this.#image = image
    if (!this.#announced) return
    for (const listener of this.#listeners) listener(image, delta)
  }
}

/**
 * Returns the image after a batch of records. The controller also uses this to look ahead of what
 * is committed.
 */
export function applyRecords(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  baseOffset: number,
): { image: MetadataImage; delta: ImageDelta } {
  const delta = new MetadataDelta(image)
  replay(delta, records, baseOffset)
  return delta.finish(baseOffset + records.length)
}

function replay(
  delta: MetadataDelta,
  records: readonly MetadataRecord[],
  baseOffset: number,
): void {
  records.forEach((record, index) => {
    delta.replay(record, baseOffset + index)
  })
}
