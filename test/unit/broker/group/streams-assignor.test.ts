import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Assignment, NOTHING_ASSIGNED } from '../../../../src/broker/group/assignment.ts'
import type { Targets } from '../../../../src/broker/group/assignor.ts'
import {
  assignTasks,
  type StreamsAssignorMember,
} from '../../../../src/broker/group/streams/streams-assignor.ts'
import { type TaskRole, tasksByRole } from '../../../../src/broker/group/streams/streams-tasks.ts'

interface Setting {
  readonly processes: readonly number[]
  readonly counts: readonly number[]
  readonly standbyReplicas: number
}

/** Threads per process, and tasks per subtopology. Every other subtopology has state. */
const settings = fc.record({
  processes: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 5 }),
  counts: fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 1, maxLength: 4 }),
  standbyReplicas: fc.integer({ min: 0, max: 2 }),
})

function membersOf(processes: readonly number[], before: Targets): StreamsAssignorMember[] {
  return processes.flatMap((threads, process) =>
    Array.from({ length: threads }, (_, thread) => {
      const memberId = `${process}-${thread}`
      const assigned = before.get(memberId) ?? NOTHING_ASSIGNED
      return { memberId, processId: String(process), assigned }
    }),
  )
}

function assign({ processes, counts, standbyReplicas }: Setting, before: Targets): Targets {
  const taskCounts = new Map(counts.map((count, index) => [String(index), count]))
  const stateful = new Set([...taskCounts.keys()].filter((id) => Number(id) % 2 === 0))
  return assignTasks(membersOf(processes, before), { taskCounts, stateful, standbyReplicas })
}

function tasksIn(assignment: Assignment | undefined, role: TaskRole): string[] {
  const lists = tasksByRole(assignment ?? NOTHING_ASSIGNED)
  const list = role === 'active' ? lists.activeTasks : lists.standbyTasks
  return list.flatMap(({ subtopologyId, partitions }) =>
    partitions.map((partition) => `${subtopologyId}/${partition}`),
  )
}

const range = (values: readonly number[]) => Math.max(...values) - Math.min(...values)

describe('assignTasks', () => {
  it('runs each task once, balances all members, and places standbys on other processes', async () => {
    await fc.assert(
      fc.property(settings, settings, (earlier, setting) => {
        const targets = assign(setting, assign(earlier, new Map()))
        const active = [...targets.values()].map((target) => tasksIn(target, 'active'))
        const all = setting.counts.flatMap((count, id) =>
          Array.from({ length: count }, (_, partition) => `${id}/${partition}`),
        )
        expect(active.flat().sort()).toEqual([...all].sort())
        expect(range(active.map((tasks) => tasks.length))).toBeLessThanOrEqual(1)
        const copies = Math.min(setting.standbyReplicas, setting.processes.length - 1)
        const withState = all.filter((task) => Number(task.split('/')[0]) % 2 === 0)
        const standby = [...targets.values()].flatMap((target) => tasksIn(target, 'standby'))
        expect(standby.sort()).toEqual(withState.flatMap((task) => Array(copies).fill(task)).sort())
        for (const process of setting.processes.keys()) {
          const threads = [...targets].filter(([id]) => id.startsWith(`${process}-`))
          const tasks = threads.flatMap(([, target]) => [
            ...tasksIn(target, 'active'),
            ...tasksIn(target, 'standby'),
          ])
          expect(new Set(tasks).size).toBe(tasks.length)
        }
      }),
    )
  })

  it('changes nothing without a reason', async () => {
    await fc.assert(
      fc.property(settings, (setting) => {
        const before = assign(setting, new Map())
        const after = assign(setting, before)
        for (const [memberId, target] of after) {
          expect(tasksIn(target, 'active')).toEqual(tasksIn(before.get(memberId), 'active'))
        }
      }),
    )
  })

  it('moves only the tasks that a new member gets', () => {
    const setting = { processes: [1, 1], counts: [6], standbyReplicas: 0 }
    const before = assign(setting, new Map())
    const after = assign({ ...setting, processes: [1, 1, 1] }, before)
    for (const [memberId, target] of before) {
      const kept = tasksIn(after.get(memberId), 'active')
      expect(kept.length).toBe(2)
      expect(tasksIn(target, 'active')).toEqual(expect.arrayContaining(kept))
    }
  })

  it('spreads each subtopology over the members, even after another one has joined', () => {
    const setting = { processes: [1], counts: [4, 4], standbyReplicas: 0 }
    const both = { ...setting, processes: [1, 1] }
    for (const before of [new Map(), assign(setting, new Map())]) {
      for (const [, target] of assign(both, before)) {
        const subtopologies = tasksIn(target, 'active').map((task) => task[0])
        expect(subtopologies).toEqual(['0', '0', '1', '1'])
      }
    }
  })

  it('assigns the tasks of a failed process to their standbys', () => {
    const setting = { processes: [1, 1, 1], counts: [3], standbyReplicas: 1 }
    const before = assign(setting, new Map())
    const standby = new Map([...before].map(([id, target]) => [id, tasksIn(target, 'standby')]))
    const lost = tasksIn(before.get('2-0'), 'active')
    const after = assign({ ...setting, processes: [1, 1] }, before)
    const heirs = lost.filter((task) =>
      [...after].some(
        ([id, target]) =>
          tasksIn(target, 'active').includes(task) && standby.get(id)?.includes(task),
      ),
    )
    expect(heirs).toEqual(lost)
  })
})
