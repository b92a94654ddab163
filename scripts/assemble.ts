// Assembles src/records/codecs/blocks.wat into blocks-module.ts beside it. The result is committed,
// so that the sources run without a build.
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'

interface Wabt {
  parseWat(name: string, text: string): { validate(): void; toBinary(options: object): Binary }
}
interface Binary {
  readonly buffer: Uint8Array
}

const folder = new URL('../src/records/codecs/', import.meta.url)

/** Returns the module in base64. */
export async function assembleBlocks(): Promise<string> {
  const loadWabt: () => Promise<Wabt> = createRequire(import.meta.url)('wabt')
  const text = readFileSync(new URL('blocks.wat', folder), 'utf8')
  const module = (await loadWabt()).parseWat('blocks.wat', text)
  module.validate()
  return Buffer.from(module.toBinary({}).buffer).toString('base64')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const lines = (await assembleBlocks()).match(/.{1,92}/g)!.map((line) => `  '${line}'`)
  const comment = '/** blocks.wat in base64. Written by scripts/assemble.ts. */'
  const code = `${comment}\nexport const BLOCKS_MODULE =\n${lines.join(' +\n')}\n`
  writeFileSync(new URL('blocks-module.ts', folder), code)
}
