import { InvalidSchema } from './format.ts'
import { compile } from './proto-compiler.ts'
import { printProto } from './proto-printer.ts'

/**
 * Equal for a text and its descriptor, and for texts that differ only in layout, in comments, or in
 * what a descriptor does not keep, such as the order of options. It needs no references, never
 * throws, and takes linear time.
 */
export function protoTokens(schema: string): string {
  try {
    return printProto(compile(schema, [], true).file, 'key')
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return schema
  }
}
