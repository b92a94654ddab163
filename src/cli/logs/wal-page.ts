import { basename, dirname } from 'node:path'
import { escapeControls } from '../../base/escape-controls.ts'
import { keyOfPartition } from '../../base/partition-key.ts'
import { countWithNoun } from '../../base/plural.ts'
import { sizeText } from '../../base/size-text.ts'
import { offsetsText } from '../../broker/log/inspection/finding.ts'
import { foldersByKey, isWalOutdated, OUTDATED } from '../../broker/log/inspection/wal-report.ts'
import { walkWal } from '../../broker/log/inspection/wal-walk.ts'
import { partitionOfFolder } from '../../broker/log/segments/file-names.ts'
import { batchesOf, type WalEntry } from '../../broker/log/wal/format.ts'
import type { FoundWalFile } from '../../broker/log/wal/reader.ts'
import type { Disk } from '../../env/env.ts'
import { baseOffsetOf, lastOffsetOf, recordCountOf } from '../../records/batch.ts'
import type { Style } from '../style.ts'
import { type Detail, showBatch } from './batch-lines.ts'
import type { Output } from './output.ts'

/** Prints a file of the write-ahead log: its frames and entries, and optionally their batches. */
export class WalPage {
  readonly #disk: Disk
  readonly #style: Style
  readonly #out: Output

  constructor({ disk, style }: { readonly disk: Disk; readonly style: Style }, out: Output) {
    this.#disk = disk
    this.#style = style
    this.#out = out
  }

  async show(file: FoundWalFile, detail: Detail): Promise<void> {
    const { path, header } = file
    const use = typeof header === 'string' ? header : `sequence ${header.sequence}`
    const facts = `write-ahead log, ${use}, ${sizeText(file.sizeBytes)}`
    await this.#out.line(`${this.#style.bold(basename(path))}  ${facts}`)
    if (isWalOutdated(this.#disk, dirname(path))) await this.#out.line(`  ! ${OUTDATED}`)
    const folders = foldersByKey(this.#disk, dirname(path))
    for await (const frame of walkWal(this.#disk, file)) {
      const { position, sizeBytes } = frame
      if (frame.entries === undefined) {
        await this.#out.line(`  ! ${sizeBytes} bytes at position ${position} cannot be read`)
        continue
      }
      const { entries, revoked, folders: created } = frame
      const count = entries.length + revoked.length + created.length
      const content = `${countWithNoun(count, 'entry', 'entries')}, ${sizeText(sizeBytes)}`
      await this.#out.line(`  ${this.#style.accent(`frame at ${position}  ${content}`)}`)
      for (const { folder, topicId } of created) {
        folders.set(
          keyOfPartition(topicId, partitionOfFolder(folder)?.partition ?? -1),
          escapeControls(folder),
        )
        await this.#out.line(`    ${escapeControls(`${folder}  has topic id ${topicId}`)}`)
      }
      for (const entry of revoked) await this.#out.line(`    ${entryText(entry, folders)}, revoked`)
      for (const entry of entries) {
        await this.#out.line(`    ${entryText(entry, folders)}`)
        if (detail.batches) await this.#showBatches(entry, position + entry.at, detail)
      }
    }
  }

  async #showBatches({ batches }: WalEntry, start: number, detail: Detail): Promise<void> {
    const indented = { line: (text: string) => this.#out.line(`  ${text}`) }
    let position = start
    for (const bytes of batchesOf(batches)) {
      await showBatch(indented, this.#style, { bytes, at: 0, position, size: bytes.length }, detail)
      position += bytes.length
    }
  }
}

function entryText(
  { topicId, partition, batches }: WalEntry,
  folders: ReadonlyMap<string, string>,
): string {
  const name =
    folders.get(keyOfPartition(topicId, partition)) ??
    `partition ${partition} of topic id ${escapeControls(topicId)}`
  const all = [...batchesOf(batches)]
  const [first, last] = [all[0], all.at(-1)]
  if (first === undefined || last === undefined) return `${name}  empty`
  const offsets = offsetsText(baseOffsetOf(first, 0), lastOffsetOf(last, 0) + 1)
  const records = all.reduce((sum, batch) => sum + recordCountOf(batch, 0), 0)
  const content = `${countWithNoun(records, 'record')} in ${countWithNoun(all.length, 'batch', 'batches')}`
  return `${name}  ${offsets}, ${content}, ${sizeText(batches.length)}`
}
