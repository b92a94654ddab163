import { errorText } from '../../../base/error-text.ts'
import { fileText } from '../../../config/file-text.ts'
import type { Terminal } from '../../../env/terminal.ts'
import { detectEncoding } from '../../../services/input/encoding.ts'
import { MAX_SQL_CHARACTERS } from '../../../services/sql/engine/normalized-sql.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { Script } from './failure.ts'

/** Reads a file, or else standard input, as text. Rejects with `ToolFailure`. */
export async function readScript(terminal: Terminal, path: string | undefined): Promise<Script> {
  const file = path === '-' ? undefined : path
  try {
    const { chunks } = await detectEncoding(terminal.open(file).chunks, undefined, false)
    const parts: Buffer[] = []
    let sizeBytes = 0
    for await (const chunk of chunks) {
      parts.push(chunk)
      sizeBytes += chunk.length
      if (sizeBytes > 4 * MAX_SQL_CHARACTERS) {
        throw new Error(`it has more than ${MAX_SQL_CHARACTERS} characters, the limit`)
      }
    }
    return { text: fileText(Buffer.concat(parts)), file }
  } catch (error) {
    const reason = errorText(error).replace(/^the input /, 'it ')
    throw new ToolFailure(`cannot read ${file ?? 'standard input'}: ${reason}`)
  }
}
