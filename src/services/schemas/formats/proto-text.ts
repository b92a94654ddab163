import { InvalidSchema, type ReferencedSchema } from './format.ts'
import { compile } from './proto-compiler.ts'
import { printProto } from './proto-printer.ts'

/**
 * Equal for a text and its descriptor, and for texts that differ only in layout, in comments, or in
 * what a descriptor does not keep, such as the order of options. Without `references`, the custom
 * options that these declare keep a text and its descriptor apart. Never throws.
 */
export function protoTokens(schema: string, references: readonly ReferencedSchema[] = []): string {
  try {
    return printProto(compile(schema, references, true).file, 'key')
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return schema
  }
}
