import { UnreadableInput } from './input-error.ts'

export const MIB = 1024 * 1024
/** The limit is above the default of `socket.request.max.bytes`, the largest request. */
export const MAX_LINE_MIB = 128

/**
 * Returns the lines of a stream without their line ends. Each character stands for one byte
 * (latin1), so that bytes that are not valid UTF-8 are preserved. With `keepsReturn`, only LF ends
 * a line, and not CRLF. Throws `UnreadableInput` for a line beyond the limit.
 */
export async function* linesOf(
  input: AsyncIterable<Buffer>,
  keepsReturn = false,
): AsyncGenerator<string[]> {
  const cut = (lines: string[]) => (keepsReturn ? lines : lines.map(withoutReturn))
  let rest = ''
  let count = 0
  for await (const chunk of input) {
    const lines = chunk.toString('latin1').split('\n')
    lines[0] = rest + lines[0]
    if (lines[0].length > MAX_LINE_MIB * MIB) {
      throw new UnreadableInput(`line ${count + 1} is longer than ${MAX_LINE_MIB} MiB`)
    }
    rest = lines.pop() ?? ''
    count += lines.length
    if (lines.length > 0) yield cut(lines)
  }
  if (rest !== '') yield cut([rest])
}

function withoutReturn(line: string): string {
  return line.endsWith('\r') ? line.slice(0, -1) : line
}

/** Converts text from the command line to the form of `linesOf`: one character for each byte. */
export function asBytes(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1')
}
