import { getContainerRuntimeClient } from 'testcontainers'

const STOP_MS = 30_000
/** Docker puts the number of the stream and a length before each part of a log. */
const HEADER_BYTES = 8

/** Stops a container with SIGTERM, where Testcontainers would kill it, and tells how it ended. */
export async function stopInOrder(id: string): Promise<{ exitCode: number; errorOutput: string }> {
  const { container: client } = await getContainerRuntimeClient()
  const container = client.getById(id)
  await client.stop(container, { timeout: STOP_MS })
  const log = await container.logs({ stderr: true, follow: false })
  const parts: Buffer[] = []
  for (let at = 0; at + HEADER_BYTES <= log.length;) {
    const start = at + HEADER_BYTES
    at = start + log.readUInt32BE(start - 4)
    parts.push(log.subarray(start, at))
  }
  const { State } = await client.inspect(container)
  return { exitCode: State.ExitCode, errorOutput: Buffer.concat(parts).toString().trim() }
}
