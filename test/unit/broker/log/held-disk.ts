import { DiskError, type DiskFile } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'

type Held = 'read' | 'write' | 'sync'

/** A disk that can delay reads, writes or syncs of segments. Using a closed file is an error. */
export class HeldDisk extends MemoryDisk {
  waiting = 0
  #operation: Held | undefined
  #files = /\.log$/
  #held: Promise<void> | undefined

  hold(operation: Held, files = /\.log$/): () => void {
    this.waiting = 0
    this.#operation = operation
    this.#files = files
    let letGo: () => void = () => undefined
    this.#held = new Promise((resolve) => {
      letGo = resolve
    })
    return () => {
      this.#held = undefined
      letGo()
    }
  }

  override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    const opened = super.open(file, mode)
    const { read, write, sync, close } = opened
    let isOpen = true
    const pass = async (operation: Held) => {
      if (operation === this.#operation && this.#held !== undefined && this.#files.test(file)) {
        this.waiting++
        await this.#held
      }
      if (!isOpen) throw new DiskError('EBADF', file, operation)
    }
    return Object.assign(opened, {
      read: (target: Buffer, position: number) =>
        pass('read').then(() => read.call(opened, target, position)),
      write: (chunks: readonly Buffer[], position: number) =>
        pass('write').then(() => write.call(opened, chunks, position)),
      sync: () => pass('sync').then(() => sync.call(opened)),
      close: () => {
        isOpen = false
        close.call(opened)
      },
    })
  }
}
