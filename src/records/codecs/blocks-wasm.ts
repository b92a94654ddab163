import { once } from '../../base/once.ts'
import { BLOCKS_MODULE } from './blocks-module.ts'
import type { Output } from './output.ts'

type Decode = (at: number, end: number, out: number, limit: number) => number

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  readonly lz4: Decode
  readonly snappy: Decode
}

/** This global is absent with `node --jitless`, and our types declare it only for browsers. */
declare const WebAssembly:
  | {
      validate(code: Buffer): boolean
      readonly Module: new (code: Buffer) => object
      readonly Instance: new (module: object) => { readonly exports: Exports }
    }
  | undefined

/** Limit on a block, before and after decompression. LZ4 has no larger ones. */
export const MAX_WASM_BLOCK_BYTES = 4 * 1024 * 1024
/** The output's position in the module's memory: after the input and what decoders read past it. */
const OUTPUT_START = MAX_WASM_BLOCK_BYTES + 1024

/**
 * The decoders of blocks.wat. They take half the time of the native packages, which need fresh
 * memory for each block. A block is copied in and out, while it is in the processor's cache. The
 * rows `lz4` and `snappy` of bench/kafka-rows.ts measure this path.
 */
export class WasmBlocks {
  readonly #exports: Exports
  readonly #memory: Buffer

  /**
   * Returns undefined where the module cannot run: WebAssembly is switched off, the processor has
   * no vector instructions, or `ulimit -v` leaves no address space.
   */
  static readonly load = once((): WasmBlocks | undefined => {
    const code = Buffer.from(BLOCKS_MODULE, 'base64')
    if (typeof WebAssembly === 'undefined' || !WebAssembly.validate(code)) return undefined
    try {
      return new WasmBlocks(new WebAssembly.Instance(new WebAssembly.Module(code)).exports)
    } catch (error) {
      if ((error as Error).name === 'RangeError') return undefined
      throw error
    }
  })

  private constructor(exports: Exports) {
    this.#exports = exports
    this.#memory = Buffer.from(exports.memory.buffer)
  }

  /**
   * Decompresses source[start, end) to the output from `filled` on, up to `limit`. Returns the new
   * value of `filled`, or -1 if the block is invalid or too large. Neither range may be longer than
   * `MAX_WASM_BLOCK_BYTES`.
   */
  decompress(
    codec: 'lz4' | 'snappy',
    { source, bytes }: Output,
    start: number,
    end: number,
    filled: number,
    limit: number,
  ): number {
    source.copy(this.#memory, 0, start, end)
    const out = this.#exports[codec](0, end - start, OUTPUT_START, OUTPUT_START + limit - filled)
    return out < 0 ? -1 : filled + this.#memory.copy(bytes, filled, OUTPUT_START, out)
  }
}
