import { errorText } from '../../../base/error-text.ts'
import { fileText } from '../../../config/file-text.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

/** This limit is more than the gateway accepts in any request from a back end. */
const MAX_BYTES = 1024 * 1024

/** Returns the bytes of the argument or of `--file`. Throws `UsageError` and `ToolFailure`. */
export async function bytesGiven(
  word: string | undefined,
  options: ParsedOptions,
  { terminal }: ToolContext,
): Promise<Buffer | undefined> {
  const path = options.one('file')
  if (path === undefined) return word === undefined ? undefined : Buffer.from(word)
  if (word !== undefined) throw new UsageError(`--file and "${word}" exclude each other`)
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const chunk of terminal.open(path === '-' ? undefined : path).chunks) {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes > MAX_BYTES) break
    }
  } catch (error) {
    throw new ToolFailure(`cannot read ${sourceOf(path)}: ${errorText(error)}`)
  }
  if (bytes > MAX_BYTES) throw new ToolFailure(`${sourceOf(path)} is too large for a device`)
  return Buffer.concat(chunks)
}

/** Like `bytesGiven`, for JSON in UTF-8 or UTF-16. It returns text, so that numbers stay exact. */
export async function jsonGiven(
  word: string | undefined,
  options: ParsedOptions,
  context: ToolContext,
): Promise<string | undefined> {
  const bytes = await bytesGiven(word, options, context)
  if (bytes === undefined) return undefined
  try {
    const text = fileText(bytes)
    JSON.parse(text)
    return text
  } catch (error) {
    const path = options.one('file')
    if (path !== undefined)
      throw new ToolFailure(`${sourceOf(path)} is not JSON: ${errorText(error)}`)
    throw new UsageError(
      `${word} is not JSON; quote it for the shell, as in '{"level": 2}' or '"on"'`,
    )
  }
}

function sourceOf(path: string): string {
  return path === '-' ? 'standard input' : path
}
