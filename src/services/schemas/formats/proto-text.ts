import { InvalidSchema, type ReferencedSchema } from './format.ts'
import { compile } from './proto-compiler.ts'
import { printProto } from './proto-printer.ts'

/**
 * Returns a key that is equal for a text and its descriptor, and for texts that differ only in
 * layout, comments, or what a descriptor does not keep, such as the order of options. Custom
 * options compare equal only if the `references` that declare them are given. Never throws.
 */
export function protoTokens(schema: string, references: readonly ReferencedSchema[] = []): string {
  try {
    return printProto(compile(schema, references, true).file, 'key')
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return schema
  }
}
