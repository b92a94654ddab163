import { expectShortLivedObjects } from '../../../../env/node/memory/heap-room.ts'
import { ConnectError } from '../../errors.ts'
import { s3Sink } from '../../files/definition.ts'
import { confluentPostgresSink, postgresSink } from '../../postgres/sink/definition.ts'
import { postgresSource } from '../../postgres/source/definition.ts'
import type { WorkerDependencies } from './run.ts'

/** Loads the code of one connector, with its driver, and no other. */
export const loadPlugin: WorkerDependencies['load'] = async (className) => {
  switch (className) {
    case postgresSource.className:
      return { source: (await import('../../postgres/source/task.ts')).startPostgresSource }
    case s3Sink.className:
      return { sink: (await import('../../files/task.ts')).startS3Sink }
    case postgresSink.className:
    case confluentPostgresSink.className:
      expectShortLivedObjects()
      return { sink: (await import('../../postgres/sink/task.ts')).startPostgresSink }
    default:
      throw new ConnectError(`there is no connector ${className}`)
  }
}
