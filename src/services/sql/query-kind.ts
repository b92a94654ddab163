import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Job } from '../jobs/job.ts'
import type { JobKind } from '../jobs/runner.ts'
import type { ServiceContext } from '../service.ts'
import { removeState } from './continuous/state/remove-state.ts'
import { QUERIES, sqlOf } from './query-data.ts'
import { whyNoSql } from './requests.ts'
import { startTask } from './tasks.ts'

/** Looking for a package takes calls to the file system, and the supervisor asks all the time. */
const RECHECK_MS = 5_000

/** Continuous queries as jobs. */
export function queryKind(context: ServiceContext, client: KafkaClient): JobKind {
  const { clock } = client.world
  let reason = whyNoSql()
  let checkedMs = clock.monotonicMs()
  return {
    ...QUERIES,
    whyUnable() {
      if (reason !== undefined && clock.monotonicMs() - checkedMs > RECHECK_MS) {
        reason = whyNoSql()
        checkedMs = clock.monotonicMs()
      }
      return reason
    },
    start: (job, rights, reported, last) =>
      startTask(context, {
        name: 'run',
        sql: sqlOf(job.definition),
        given: { stateName: stateNameOf(job) },
        title: `query ${job.name}`,
        client,
        rights,
        reported: ({ isRestoring, ...progress }) => {
          // A warning outlasts its process, unless a user has ended that.
          const { generation } = job
          const warning =
            progress.warning ?? (last['generation'] === generation ? last['warning'] : null) ?? null
          reported(
            { ...progress, generation, warning },
            isRestoring && progress.problem === null ? 'starting' : 'running',
          )
        },
      }),
    cleanUp: async (job) => void (await removeState(client, stateNameOf(job))),
  }
}

/** The id keeps a later query of the same name, and `ottla sql -f`, from finding this state. */
function stateNameOf({ name, id }: Job): string {
  return `${name}-${id}`
}
