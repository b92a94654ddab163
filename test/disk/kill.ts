import { cpSync } from 'node:fs'
import type { Client } from '../sim/client.ts'
import { Machine, pause } from './machine.ts'
import { loseLoggedBatches } from './power-cut.ts'
import { Witness } from './witness.ts'

const PARTITIONS = 6
/** A response takes as long as an fdatasync, which several batches of a partition can share. */
const CLIENTS_PER_PARTITION = 4
const MAX_WRITING_MS = 2_000
/** Value size in bytes, and records per batch. */
const SHAPES = [
  [10, 100],
  [400, 20],
  [5_000, 4],
  [100_000, 1],
] as const

/**
 * Repeatedly kills the broker at random times while it writes, rolls, deletes and compacts
 * segments, and checks that no acknowledged record is lost. The kernel keeps what a killed process
 * has written, so every other time the segments lose what the write-ahead log has. The remaining
 * data is copied to `copyTo`, for other tools.
 */
export async function killAgainAndAgain(seconds: number, copyTo?: string): Promise<string> {
  const machine = new Machine({
    'log.segment.bytes': '1048576',
    'log.initial.task.delay.ms': '100',
    'log.retention.check.interval.ms': '200',
    'log.flush.offset.checkpoint.interval.ms': '300',
    'log.cleaner.backoff.ms': '100',
  })
  const partitions = Array.from({ length: PARTITIONS }, (_, index) => {
    const partition = { topic: 'killed', index }
    const [valueBytes, records] = SHAPES[index % SHAPES.length] ?? SHAPES[0]
    return { partition, witness: new Witness(partition, valueBytes, records) }
  })
  const witnesses = partitions.map(({ witness }) => witness)
  const untilMs = performance.now() + seconds * 1_000
  let lives = 0
  let acknowledged = 0
  let writingMs = 0
  let cutBytes = 0
  let slowestStartMs = 0
  try {
    await machine.start()
    await machine.client('maker').createTopic('killed', PARTITIONS)
    while (performance.now() < untilMs) {
      writingMs += await writeUntilKilled(machine, witnesses)
      lives++
      if (lives % 2 === 1) cutBytes += await loseLoggedBatches(machine.dataDirectory)
      slowestStartMs = Math.max(slowestStartMs, await machine.start())
      for (const { partition, witness } of partitions) {
        const reader = machine.client('reader')
        const missing = await witness.missing(reader)
        if (missing.length > 0) {
          throw new Error(`life ${lives}, partition ${partition.index}: ${missing.slice(0, 5)}`)
        }
        acknowledged += witness.acknowledgedCount
        witness.forget()
        reader.close()
      }
    }
    await machine.end('SIGTERM')
    if (copyTo !== undefined) cpSync(machine.dataDirectory, copyTo, { recursive: true })
  } finally {
    await machine.dispose()
  }
  const rate = Math.round(acknowledged / (writingMs / 1_000))
  const start = `slowest start ${Math.round(slowestStartMs)} ms`
  const cut = `${Math.round(cutBytes / 1024)} KiB cut from segments`
  return `${lives} times kill -9, ${acknowledged} records acknowledged (${rate}/s), 0 lost; ${cut}; ${start}`
}

/**
 * Kills the broker a random time after the first response. Counting from the start, a slow broker
 * would be killed before it acknowledged anything. Returns the time from the first response to the
 * kill, in milliseconds.
 */
async function writeUntilKilled(machine: Machine, witnesses: readonly Witness[]): Promise<number> {
  let isAlive = true
  let firstResponse: () => void = () => undefined
  const answered = new Promise<void>((resolve) => {
    firstResponse = resolve
  })
  const write = async (witness: Witness, client: Client) => {
    while (isAlive) {
      if ((await witness.write(client)) === 0) firstResponse()
      else await pause(1)
    }
    client.close()
  }
  const writing = witnesses.flatMap((witness) =>
    Array.from({ length: CLIENTS_PER_PARTITION }, () => write(witness, machine.client('writer'))),
  )
  await answered
  const startMs = performance.now()
  await pause(Math.random() * MAX_WRITING_MS)
  await machine.end('SIGKILL')
  const livedMs = performance.now() - startMs
  isAlive = false
  await Promise.all(writing)
  return livedMs
}
