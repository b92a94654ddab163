/**
 * Returns the lines of a stream without their line ends. Each character stands for one byte
 * (latin1), so that bytes that are not valid UTF-8 are preserved.
 */
export async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<string[]> {
  let rest = ''
  for await (const chunk of input) {
    const lines = (rest + chunk.toString('latin1')).split('\n')
    rest = lines.pop() ?? ''
    if (lines.length > 0) yield lines.map(withoutReturn)
  }
  if (rest !== '') yield [withoutReturn(rest)]
}

function withoutReturn(line: string): string {
  return line.endsWith('\r') ? line.slice(0, -1) : line
}

/** Converts text from the command line to the encoding of such lines. */
export function asBytes(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1')
}
