// The main script of a worker that parses, compares, decodes, encodes and checks records.
import { answerParent } from '../../env/node/process/worker-process.ts'
import { answerTo } from './answer-job.ts'
import type { FromWorker, Job } from './schema-jobs.ts'

// All messages come from `schema-workers.ts`.
answerParent({ kind: 'ready' } satisfies FromWorker, (job) => answerTo(job as Job))
