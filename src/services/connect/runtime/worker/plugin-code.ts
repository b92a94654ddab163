import { MIB } from '../../../../config/keys/row.ts'
import { expectShortLivedObjects } from '../../../../env/node/memory/heap-room.ts'
import { ConnectError } from '../../errors.ts'
import { s3Sink } from '../../files/definition.ts'
import { confluentPostgresSink, postgresSink } from '../../postgres/sink/definition.ts'
import { postgresSource } from '../../postgres/source/definition.ts'
import type { WorkerDependencies } from './run.ts'

/** With room for its heap, the source takes about 200 MiB. Under a lower limit it does without. */
const ROOMY_BYTES = 384 * MIB
/** The sink for files also holds up to 128 MiB of records. */
const ROOMY_FOR_FILES_BYTES = 1024 * MIB

/** Loads the code of one connector, with its driver, and no other. */
export const loadPlugin: WorkerDependencies['load'] = async (className, maxMemoryBytes) => {
  switch (className) {
    case postgresSource.className:
      if (maxMemoryBytes >= ROOMY_BYTES) expectShortLivedObjects()
      return { source: (await import('../../postgres/source/task.ts')).startPostgresSource }
    case s3Sink.className:
      if (maxMemoryBytes >= ROOMY_FOR_FILES_BYTES) expectShortLivedObjects()
      return { sink: (await import('../../files/task.ts')).startS3Sink }
    case postgresSink.className:
    case confluentPostgresSink.className:
      expectShortLivedObjects()
      return { sink: (await import('../../postgres/sink/task.ts')).startPostgresSink }
    default:
      throw new ConnectError(`there is no connector ${className}`)
  }
}
