import { DiskError, type DiskFile } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'

/** A disk that, like Windows, replaces no open files and renames no folder with open files. */
export class WindowsDisk extends MemoryDisk {
  readonly #open = new Map<DiskFile, string>()

  override open(path: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    const file = super.open(path, mode)
    const { close } = file
    this.#open.set(file, path)
    return Object.assign(file, {
      close: () => {
        this.#open.delete(file)
        close.call(file)
      },
    })
  }

  override rename(from: string, to: string): void {
    for (const path of this.#open.values()) {
      if (path === to || path.startsWith(`${from}/`)) throw new DiskError('EPERM', from, 'rename')
    }
    super.rename(from, to)
    for (const [file, path] of this.#open) if (path === from) this.#open.set(file, to)
  }
}
