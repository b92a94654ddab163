import { closeSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { ErrorCode } from '#protocol'
import { Machine, pause } from './machine.ts'
import { Witness } from './witness.ts'

const VOLUME_MIB = 64
const VALUE_BYTES = 100_000
const RESUMES_WITHIN_MS = 10_000

/** Fills the volume. */
export function fill(path: string): void {
  const file = openSync(path, 'w')
  const chunk = Buffer.alloc(64 * 1024)
  try {
    while (writeSync(file, chunk) === chunk.length);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error
  } finally {
    closeSync(file)
  }
}

/**
 * Fills the volume in two ways: with records, which the reserve stops, and with a foreign file,
 * which leaves no space at all. Each time, everything except writing must continue, and writing
 * must resume by itself once there is space.
 */
export async function runFull(): Promise<string[]> {
  const machine = new Machine()
  const lines: string[] = []
  try {
    machine.mountSmallVolume(VOLUME_MIB)
    await machine.start()
    const client = machine.client('client')
    const witness = new Witness({ topic: 'kept', index: 0 }, VALUE_BYTES)
    const other = new Witness({ topic: 'given-up', index: 0 }, VALUE_BYTES)
    for (const topic of ['kept', 'given-up']) await client.createTopic(topic, 1)
    for (let count = 0; count < 50; count++) await witness.write(client)
    const response = await untilRefused(() => other.write(client))
    const { bavail, bsize } = statfsSync(machine.dataDirectory)
    const left = `${Math.round((bavail * bsize) / 1024 / 1024)} MiB left`
    lines.push(`clients are refused with error ${response} (retriable), ${left}`)
    if ((await client.createTopic('made-meanwhile', 1)).errorCode !== 0) {
      throw new Error('no topic can be made in the reserve')
    }
    requireNothing(await witness.missing(client))
    if ((await client.deleteTopic('given-up')) !== 0) throw new Error('no topic can be deleted')
    lines.push(`a topic was deleted: writing went on after ${await untilTaken(witness, client)} ms`)

    const stranger = join(machine.dataDirectory, 'stranger')
    fill(stranger)
    await untilRefused(() => witness.write(client))
    await pause(3_000)
    requireNothing(await witness.missing(client))
    rmSync(stranger)
    lines.push(
      `a full volume was emptied: writing went on after ${await untilTaken(witness, client)} ms`,
    )
    const bulk = new Witness({ topic: 'made-meanwhile', index: 0 }, VALUE_BYTES)
    for (let count = 0; count < 150; count++) await bulk.write(client)
    fill(stranger)
    await machine.end('SIGKILL')
    fill(`${stranger}-2`)
    await machine.start()
    const reader = machine.client('reader')
    requireNothing(await witness.missing(reader))
    const trimmed = await reader.deleteRecords({ topic: 'made-meanwhile', index: 0 }, -1)
    if (trimmed.errorCode !== 0) throw new Error('no topic can be trimmed on a full volume')
    lines.push(
      `started and trimmed while full: writing went on after ${await untilTaken(witness, reader)} ms`,
    )
    lines.push(
      `${witness.acknowledgedCount} records acknowledged, 0 lost, also after kill -9 and a start while full`,
    )
  } finally {
    await machine.dispose()
  }
  return lines
}

async function untilRefused(write: () => Promise<number | undefined>): Promise<number> {
  for (;;) {
    const errorCode = await write()
    // A batch that was accepted when the space ran out is not answered until there is space again.
    const isOpen = errorCode === undefined || errorCode === ErrorCode.REQUEST_TIMED_OUT
    if (errorCode === 0 || isOpen) continue
    if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) return errorCode
    throw new Error(`a full volume answers ${errorCode}`)
  }
}

async function untilTaken(witness: Witness, client: Parameters<Witness['write']>[0]) {
  const startMs = performance.now()
  while ((await witness.write(client)) !== 0) {
    if (performance.now() - startMs > RESUMES_WITHIN_MS) throw new Error('writing does not go on')
    await pause(50)
  }
  return Math.round(performance.now() - startMs)
}

function requireNothing(missing: readonly string[]): void {
  if (missing.length > 0) throw new Error(`lost: ${missing.slice(0, 5)}`)
}
