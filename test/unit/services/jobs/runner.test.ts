import { describe, expect, it } from 'vitest'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { ANYBODY } from '../../../../src/http/listener-security.ts'
import { descriptionOf } from '../../../../src/services/jobs/description.ts'
import type { Job, Status } from '../../../../src/services/jobs/job.ts'
import { type Failure, JobError } from '../../../../src/services/jobs/messages.ts'
import { type JobKind, Runner } from '../../../../src/services/jobs/runner.ts'
import { OwnerRights } from '../../../../src/services/owners.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { NOW_MS, SettlingClock } from '../../manual-clock.ts'

const JOB: Job = {
  ...{ id: 'a1', name: 'copy', wanted: 'running', generation: 1, creator: null },
  ...{ createdAt: NOW_MS, changedAt: NOW_MS, reads: ['in'], writes: [], groups: [] },
  definition: {},
}

/** A runner whose workers do what the test says. Its client is never connected. */
async function running(stored?: Status) {
  const clock = new SettlingClock()
  const starts: number[] = []
  const reports: Parameters<JobKind['start']>[2][] = []
  let end: (failure?: Failure) => void = () => undefined
  const kind: JobKind = {
    ...{ noun: 'copy', plural: 'copies', whyUnable: () => undefined, cleanUp: async () => {} },
    start: (_job, _rights, reported) => {
      reports.push(reported)
      starts.push(clock.monotonicMs())
      const result = new Promise<void>((resolve, reject) => {
        end = (failure) => (failure === undefined ? resolve() : reject(new JobError(failure)))
      })
      return { pid: 7, result, stop: () => end(), kill: end }
    },
  }
  const client = await clusterClient('127.0.0.1:1', { clock })
  const rightsOf = () => new OwnerRights(ANYBODY)
  const options = { kind, client, logger: quietLogger, node: 1, rightsOf }
  const runner = new Runner({ ...options, changed: () => undefined }, JOB, stored)
  const follow = (changes: Partial<Job>) => {
    runner.follow({ ...JOB, ...changes })
    return clock.settle()
  }
  await follow({})
  const ended = (failure?: Failure) => {
    end(failure)
    return clock.settle()
  }
  /** Lets the worker fail, and returns the pause before the next. */
  const pauseAfter = async (kind: Failure['kind']) => {
    const [count, failedMs] = [starts.length, clock.monotonicMs()]
    await ended({ kind, message: 'no' })
    while (starts.length === count) await clock.advance(250)
    return (starts.at(-1) ?? 0) - failedMs
  }
  return { clock, starts, reports, runner, follow, ended, pauseAfter }
}

describe('a runner', () => {
  it('pauses longer after each failure, and begins anew after a long run', async () => {
    const { clock, runner, pauseAfter } = await running()
    const pauses: number[] = []
    for (let count = 0; count < 7; count++) pauses.push(await pauseAfter('unavailable'))
    pauses.push(await pauseAfter('invalid'))
    await clock.advance(61_000)
    pauses.push(await pauseAfter('invalid'))
    expect(pauses).toEqual([250, 500, 1_000, 2_000, 4_000, 5_000, 5_000, 10_000, 250])
    expect(runner.status).toMatchObject({ state: 'retrying', restarts: 9 })
  })

  it('ends a pause for a start, and for a stop', async () => {
    const { clock, starts, runner, follow, ended } = await running()
    await ended({ kind: 'limit', message: 'too much' })
    await follow({ generation: 2 })
    expect(starts).toEqual([0, 0])
    await ended({ kind: 'limit', message: 'too much' })
    await follow({ generation: 3, wanted: 'stopped' })
    await clock.advance(120_000)
    expect([starts.length, runner.status.state, runner.status.node]).toEqual([2, 'stopped', null])
  })

  it('is starting while the next worker restores', async () => {
    const { runner, reports, pauseAfter } = await running()
    await pauseAfter('unavailable')
    reports[1]?.({ lag: 5 }, 'starting')
    expect(runner.status).toMatchObject({ state: 'starting', progress: { lag: 5 } })
    reports[1]?.({ lag: 0 }, 'running')
    expect(runner.status.state).toBe('running')
  })

  it('does not take a stop for the end of the work', async () => {
    const { starts, runner, follow } = await running()
    await follow({ generation: 2, wanted: 'stopped' })
    expect(runner.status).toMatchObject({ state: 'stopped', restarts: 0, pid: null })
    await follow({ generation: 3 })
    await runner.release('in order')
    expect([starts.length, runner.status.state]).toEqual([2, 'starting'])
  })

  it('does not repeat what is finished, nor does that of another node', async () => {
    const first = await running()
    await first.ended()
    const second = await running(first.runner.status)
    expect([first.starts, second.starts]).toEqual([[0], []])
    expect(second.runner.status.state).toBe('finished')
  })
})

it('a job whose node is silent is unassigned', async () => {
  const status = { ...(await running()).runner.status, state: 'running', time: NOW_MS } as const
  const after = (ms: number, job = JOB) => descriptionOf(job, status, NOW_MS + ms)
  expect(after(29_000)).toMatchObject({ state: 'running', node: 1, pid: 7 })
  expect(after(31_000)).toMatchObject({ state: 'unassigned', node: null, pid: null })
  const stopped = { ...JOB, wanted: 'stopped', generation: 2 } as const
  expect([after(0, stopped).state, after(31_000, stopped).state]).toEqual(['stopping', 'stopped'])
})
