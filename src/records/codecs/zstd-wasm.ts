import { bigBuffers } from '../../base/big-buffers.ts'
import { once } from '../../base/once.ts'
import { readBundledFile } from '../../base/packages.ts'
import { CodecError } from './codec.ts'

/**
 * The reference implementation of zstd, as the WebAssembly module of @bokuweb/zstd-wasm. The
 * package's own JavaScript loads it asynchronously, cannot limit the output and never frees memory,
 * so the module is used directly. Its names are minified: the package is pinned, and its `zstd.js`
 * tells which is which.
 */
interface Exports {
  readonly f: { readonly buffer: ArrayBuffer; grow(pages: number): number }
  /** Runs the constructors. */
  g(): void
  /** ZSTD_compressBound */
  i(sizeBytes: number): number
  /** ZSTD_compress */
  m(target: number, capacity: number, source: number, sizeBytes: number, level: number): number
  /** ZSTD_decompress */
  r(target: number, capacity: number, source: number, sizeBytes: number): number
  /** malloc */
  s(sizeBytes: number): number
  /** free */
  t(pointer: number): void
}

/** This global is absent with `node --jitless`, and our types declare it only for browsers. */
declare const WebAssembly:
  | {
      readonly Module: new (code: Buffer) => object
      readonly Instance: new (module: object, imports: object) => { readonly exports: Exports }
    }
  | undefined

const PAGE_BYTES = 64 * 1024
/** The memory of an instance never shrinks, so one that has grown beyond this is replaced. */
const KEPT_BYTES = 64 * 1024 * 1024

/** Results of the library, from its zstd_errors.h. */
const WRONG_CHECKSUM = -22
const TARGET_TOO_SMALL = -70

const compiled = once(() =>
  typeof WebAssembly === 'undefined'
    ? undefined
    : new WebAssembly.Module(readBundledFile('@bokuweb/zstd-wasm', 'zstd.wasm')),
)

export class WasmZstd {
  #exports: Exports

  /**
   * Returns undefined where WebAssembly cannot run: it is switched off, or `ulimit -v` leaves it no
   * address space.
   */
  static load(): WasmZstd | undefined {
    if (compiled() === undefined) return undefined
    try {
      return new WasmZstd()
    } catch (error) {
      if (error instanceof RangeError) return undefined
      throw error
    }
  }

  private constructor() {
    this.#exports = instantiate()
  }

  compress(bytes: Buffer, level: number): Buffer {
    const { i: compressBound, m: compress } = this.#exports
    const capacity = compressBound(bytes.length)
    const result = this.#run(bytes, capacity, (target, source) =>
      compress(target, capacity, source, bytes.length, level),
    )
    if (typeof result === 'number') throw new CodecError(`zstd: error ${-result} of the compressor`)
    return result
  }

  /**
   * Decompresses whole frames, and verifies their checksums. Returns undefined if they have more
   * than `capacity` bytes.
   */
  decompress(bytes: Buffer, capacity: number): Buffer | undefined {
    const { r: decompress } = this.#exports
    const result = this.#run(bytes, capacity, (target, source) =>
      decompress(target, capacity, source, bytes.length),
    )
    if (typeof result !== 'number') return result
    if (result === TARGET_TOO_SMALL) return undefined
    throw new CodecError(
      result === WRONG_CHECKSUM ? 'zstd: the checksum of a frame is wrong' : 'zstd: broken frame',
    )
  }

  /**
   * Calls the library with a copy of `bytes` and room for its output. Returns a copy of the output,
   * or the negative result.
   */
  #run(
    bytes: Buffer,
    capacity: number,
    call: (target: number, source: number) => number,
  ): Buffer | number {
    const { f: memory, s: malloc, t: free } = this.#exports
    const wanted = bytes.length + capacity
    const source = wanted < 2 ** 31 ? malloc(wanted) : 0
    if (source === 0) throw new CodecError(`zstd: no memory for ${wanted} bytes`)
    const target = source + bytes.length
    new Uint8Array(memory.buffer).set(bytes, source)
    const size = call(target, source)
    const result = size < 0 ? size : bigBuffers.take(size)
    if (typeof result !== 'number') result.set(new Uint8Array(memory.buffer, target, size))
    free(source)
    if (memory.buffer.byteLength > KEPT_BYTES) this.#exports = instantiate()
    return result
  }
}

function instantiate(): Exports {
  const abort = (): never => {
    throw new Error('the zstd library has aborted')
  }
  const resizeHeap = (sizeBytes: number): boolean => {
    const { f: memory } = exports
    try {
      memory.grow(Math.ceil(((sizeBytes >>> 0) - memory.buffer.byteLength) / PAGE_BYTES))
      return true
    } catch {
      // The memory cannot grow, so malloc returns 0.
      return false
    }
  }
  // The imports a to d would end the process or set timers, so they only throw here.
  const imports = { a: { a: abort, b: abort, c: abort, d: abort, e: resizeHeap } }
  const { exports } = new WebAssembly!.Instance(compiled()!, imports)
  exports.g()
  return exports
}
