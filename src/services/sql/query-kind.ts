import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Job } from '../jobs/job.ts'
import { KeptNotices } from '../jobs/kept-notices.ts'
import type { JobKind } from '../jobs/runner.ts'
import type { ServiceContext } from '../service.ts'
import { removeState } from './continuous/state/remove-state.ts'
import { QUERIES, sqlOf } from './query-data.ts'
import { noticeFor, storedNotices } from './query-notices.ts'
import { whyNoSql } from './requests.ts'
import { startTask } from './tasks.ts'

/** DuckDB is looked for only this often, since that reads the disk and `whyUnable` is polled. */
const RECHECK_MS = 5_000
const EARLIER = 'Before the query started again: '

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
    start(job, rights, reported, last) {
      const kept = new KeptNotices(job, last, storedNotices(job, last), EARLIER)
      return startTask(context, {
        name: 'run',
        sql: sqlOf(job.definition),
        given: { stateName: stateNameOf(job) },
        title: `query ${job.name}`,
        client,
        rights,
        reported: ({ isRestoring, findings, ...progress }) => {
          const fields = kept.fieldsFor(findings.map((each) => noticeFor(job, each)))
          const warning = fields.notices.map(({ text }) => text).join('. ') || null
          reported(
            { ...progress, ...fields, warning },
            isRestoring && progress.problem === null ? 'starting' : 'running',
          )
        },
      })
    },
    cleanUp: async (job) => void (await removeState(client, stateNameOf(job))),
  }
}

/** The job's id keeps a later query of this name, and `ottla sql -f`, from finding the state. */
export function stateNameOf({ name, id }: Job): string {
  return `${name}-${id}`
}
