import { NameMap } from '../../../../base/name-map.ts'
import { OWN_KEY } from '../plan/relation.ts'
import { type Row, withFormerCells } from './rows.ts'
import { emptyList, itemAt, type Multiset, recount } from './sorted-list.ts'
import { Updating } from './updating.ts'

/** `writer` is the row's `RECORD_KEY` as JSON. It is empty if the key of its record is unknown. */
type Latest = [writer: string, cells: string]

const OWN_WRITER = `"${OWN_KEY}"`
/** An estimate of the memory of one entry in the index of record keys. */
const INDEX_ENTRY_BYTES = 280

/**
 * Keeps the latest row of each primary key, to turn upserts and deletes into changes. The second
 * value of a row lists the cells that an update leaves as they are. The third is its `RECORD_KEY`.
 */
export class LatestRows extends Updating<Latest> {
  /** For each record key that is no primary key, the primary keys of the rows that it wrote. */
  readonly #written = new NameMap<Multiset>()

  override sizeBytes(): number {
    return super.sizeBytes() + INDEX_ENTRY_BYTES * this.#written.size
  }

  protected update({ key, cells, weight, values }: Row, known: Latest | undefined): void {
    const [, unchanged, recordKey = ''] = values
    if (weight < 0) this.#delete(key, known, recordKey)
    else if (unchanged && known === undefined) this.output.unknown++
    else {
      const positions = unchanged ? unchanged.split(' ').map(Number) : undefined
      const row = positions && known ? withFormerCells(cells, known[1], positions) : cells
      this.beforeChange(key, known)
      if (known !== undefined && isIndexed(known[0])) this.forget(key)
      this.keep(key, [recordKey, row])
      this.renew(key)
    }
  }

  protected rowsOf(_: string, known: Latest): string[] {
    return [known[1]]
  }

  protected override keep(key: string, latest: Latest): void {
    this.states.set(key, latest)
    if (isIndexed(latest[0]))
      recount(this.#written.getOrInsertComputed(latest[0], emptyList), key, 1)
  }

  protected override forget(key: string): void {
    const recordKey = this.states.get(key)?.[0] ?? ''
    const keys = this.#written.get(recordKey)
    this.states.delete(key)
    if (keys === undefined) return
    recount(keys, key, -1)
    if (itemAt(keys, 0) === undefined) this.#written.delete(recordKey)
  }

  /** A change event names its row. A tombstone deletes the rows that its record key wrote. */
  #delete(key: string, known: Latest | undefined, recordKey: string): void {
    const isOwn = recordKey.startsWith(OWN_KEY, 1)
    const written = this.#written.get(isOwn ? recordKey.replace(OWN_KEY, '') : recordKey)
    const keys = (written ?? []).flat().map(([each]) => each)
    const isNamed = recordKey === '' || known?.[0] === '' || (isOwn && known?.[0] === OWN_WRITER)
    if (known !== undefined && isNamed) keys.push(key)
    if (keys.length === 0) this.output.hasIdleTombstone = true
    for (const each of keys) {
      this.beforeChange(each, this.states.get(each))
      this.forget(each)
    }
  }
}

function isIndexed(writer: string): boolean {
  return writer !== '' && writer !== OWN_WRITER
}
