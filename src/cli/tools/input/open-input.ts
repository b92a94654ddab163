import { errorText } from '../../../base/error-text.ts'
import { fileText } from '../../../config/file-text.ts'
import type { Input, Terminal } from '../../../env/terminal.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

const REASONS: ReadonlyMap<unknown, string> = new Map([
  ['ENOENT', 'there is no such file; to send this text, use --value'],
  ['EISDIR', 'it is a directory; name a file in it'],
  ['EACCES', 'permission denied'],
])

/**
 * Opens a file, or else standard input. Throws `ToolFailure`. Reading the chunks throws it too,
 * after a read error or when the user asks to stop.
 */
export function openInput(terminal: Terminal, path: string | undefined): Input {
  const failure = (error: unknown) => {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    const reason = REASONS.get(code) ?? errorText(error)
    return new ToolFailure(`cannot read ${path ?? 'standard input'}: ${reason}`)
  }
  let input: Input
  try {
    input = terminal.open(path)
  } catch (error) {
    throw failure(error)
  }
  async function* chunks(): AsyncGenerator<Buffer> {
    const iterator = input.chunks[Symbol.asyncIterator]()
    let isStopped = false
    let wake: (nothing: undefined) => void = () => undefined
    terminal.onStop(() => {
      isStopped = true
      wake(undefined)
    })
    while (!isStopped) {
      // A request to stop also ends this wait, since a pipe may stay silent for ever.
      const next = await new Promise<IteratorResult<Buffer> | undefined>((resolve, reject) => {
        wake = resolve
        iterator.next().then(resolve, (error: unknown) => reject(failure(error)))
      })
      if (next?.done === true) return
      if (next !== undefined) yield next.value
    }
    throw new ToolFailure('stopped before the end of the input')
  }
  return { sizeBytes: input.sizeBytes, chunks: chunks() }
}

/** Reads the whole text of a file, or of standard input for `-`. Rejects with `ToolFailure`. */
export async function textIn(
  path: string,
  context: ToolContext,
  decode: (bytes: Buffer) => string = fileText,
): Promise<string> {
  if (path !== '-') return context.textIn(path, decode)
  try {
    return decode(Buffer.concat(await Array.fromAsync(context.terminal.input())))
  } catch (error) {
    throw new ToolFailure(`cannot read standard input: ${errorText(error)}`)
  }
}
