import { type Assignment, isSame, sortPartitions } from '../assignment.ts'
import type { Targets } from '../assignor.ts'
import { roleOf, subtopologyOf, taskKey, taskName } from './streams-tasks.ts'
import type { TaskOffset } from './task-offsets.ts'

export interface StreamsAssignorMember {
  readonly memberId: string
  /** Members of one process share its disk, and so the state of their tasks. */
  readonly processId: string
  /** The member's previous target assignment. */
  readonly assigned: Assignment
  /** The tasks whose state the member has reported. */
  readonly taskOffsets?: readonly TaskOffset[]
}

export interface StreamsWork {
  /** Number of tasks by subtopology. */
  readonly taskCounts: ReadonlyMap<string, number>
  /** Subtopologies with state; only these have standby tasks. */
  readonly stateful: ReadonlySet<string>
  readonly standbyReplicas: number
}

/**
 * Assigns each task to one active member, with equal numbers of tasks per member, give or take one.
 * A task stays where it is if possible, or moves to a member that has its state: its standby, one
 * of the same process, or else one of the process that reports the most of it. Standbys run on other
 * processes than the active task; with too few processes there are fewer standbys.
 */
export function assignTasks(
  members: readonly StreamsAssignorMember[],
  { taskCounts, stateful, standbyReplicas }: StreamsWork,
): Targets {
  const team = new WorkerPool(members)
  const tasks = tasksOf(taskCounts)
  const withState = tasks.filter(({ subtopologyId }) => stateful.has(subtopologyId))
  const copies = Math.max(0, Math.min(standbyReplicas, team.hostCount - 1))
  team.share('active', tasks, tasks.length)
  for (let copy = 0; copy < copies; copy++) {
    team.share('standby', withState, tasks.length + copies * withState.length)
  }
  return team.targets()
}

interface Task {
  readonly subtopologyId: string
  readonly partition: number
  readonly name: string
}

function tasksOf(taskCounts: ReadonlyMap<string, number>): Task[] {
  return [...taskCounts].flatMap(([subtopologyId, count]) =>
    Array.from({ length: count }, (_, partition) => ({
      subtopologyId,
      partition,
      name: taskName(subtopologyId, partition),
    })),
  )
}

type Role = 'active' | 'standby'

interface Worker {
  readonly member: StreamsAssignorMember
  readonly host: Host
  readonly tasks: Map<string, number[]>
  count: number
}

/** A process, with its members. */
interface Host {
  readonly workers: Worker[]
  /** Names of the tasks assigned to this process. */
  readonly tasks: Set<string>
}

/** The previous owners of each task, by task name. */
type Holders = Map<string, Worker[]>

class WorkerPool {
  readonly #workers: readonly Worker[]
  readonly #before: Readonly<Record<Role, Holders>> = { active: new Map(), standby: new Map() }
  /** The processes that report the state of each task, by task name, the highest offset first. */
  readonly #reports = new Map<string, { readonly host: Host; readonly offset: number }[]>()
  readonly hostCount: number

  constructor(members: readonly StreamsAssignorMember[]) {
    const hosts = new Map<string, Host>()
    for (const member of members) {
      const host = hosts.get(member.processId) ?? { workers: [], tasks: new Set() }
      hosts.set(member.processId, host)
      const worker = { member, host, tasks: new Map(), count: 0 }
      host.workers.push(worker)
      this.#remember(worker)
    }
    for (const reports of this.#reports.values()) reports.sort((a, b) => b.offset - a.offset)
    this.hostCount = hosts.size
    // The first worker of each process, then the second ones, and so on: extra tasks are spread
    // over the processes.
    const turns: Worker[][] = []
    for (const { workers } of hosts.values()) {
      for (const [index, worker] of workers.entries()) {
        turns[index] ??= []
        turns[index].push(worker)
      }
    }
    this.#workers = turns.flat()
  }

  #remember(worker: Worker): void {
    const { host } = worker
    for (const { subtopologyId, partition, offset } of worker.member.taskOffsets ?? []) {
      this.#reports
        .getOrInsertComputed(taskName(subtopologyId, partition), () => [])
        .push({ host, offset })
    }
    for (const [key, partitions] of worker.member.assigned) {
      const holders = this.#before[roleOf(key) === 'active' ? 'active' : 'standby']
      for (const partition of partitions) {
        holders.getOrInsertComputed(taskName(subtopologyOf(key), partition), () => []).push(worker)
      }
    }
  }

  /**
   * Assigns each task to one more worker. `total` is the number of tasks that all workers will have
   * in both roles.
   */
  share(role: Role, tasks: readonly Task[], total: number): void {
    const quota = new Quota(this.#workers, total)
    const other = role === 'active' ? 'standby' : 'active'
    const had = (which: Role) => (task: Task) => this.#before[which].get(task.name) ?? []
    const neighbours = (task: Task) =>
      [...had(role)(task), ...had(other)(task)].flatMap(({ host }) => host.workers)
    const reporters = (count: number) => (task: Task) => {
      const reports = this.#reports.get(task.name)?.slice(0, count) ?? []
      return [...new Set(reports.map(({ host }) => host))].flatMap(({ workers }) => workers)
    }
    const isNew = ({ member }: Worker) => member.assigned.size === 0
    const awaited = new Set(tasks.filter((task) => reporters(Infinity)(task).some(isNew)))
    // A worker that loses tasks first loses those whose state a new member has. Otherwise tasks are
    // sorted by partition, so that it keeps some of each subtopology.
    let left = [...tasks].sort(
      (one, next) =>
        Number(awaited.has(one)) - Number(awaited.has(next)) || one.partition - next.partition,
    )
    // Each preference is applied to all tasks before the next: a task that moves must not displace
    // one that could stay.
    for (const wished of [had(role), had(other), neighbours, reporters(1), reporters(Infinity)]) {
      left = left.filter((task) => {
        const worker = wished(task).find((one) => quota.allows(one) && canTake(one, task))
        if (worker !== undefined) give(worker, role, task, quota)
        return worker === undefined
      })
    }
    const rest = new Set(left)
    this.#deal(
      role,
      tasks.filter((task) => rest.has(task)),
      quota,
    )
  }

  /** Assigns the remaining tasks in turn, which spreads the tasks of a subtopology. */
  #deal(role: Role, tasks: readonly Task[], quota: Quota): void {
    const turns = [...this.#workers]
    for (const task of tasks) {
      const next = turns.findIndex((worker) => quota.allows(worker) && canTake(worker, task))
      // Only a standby can fail to find a worker within the quota: when the processes of all those
      // workers have the task already.
      const index = next >= 0 ? next : turns.findIndex((worker) => canTake(worker, task))
      for (const worker of turns.splice(index, index < 0 ? 0 : 1)) {
        give(worker, role, task, quota)
        turns.push(worker)
      }
    }
  }

  /** Returns the targets. A member whose target has not changed gets the same object as before. */
  targets(): Targets {
    return new Map(
      this.#workers.map(({ member, tasks }) => {
        const target = new Map(
          [...tasks].map(([key, partitions]) => [key, sortPartitions(partitions)]),
        )
        const isAsBefore = isSame(member.assigned, target)
        return [member.memberId, isAsBefore ? member.assigned : target]
      }),
    )
  }
}

function canTake({ host }: Worker, { name }: Task): boolean {
  return !host.tasks.has(name)
}

function give(worker: Worker, role: Role, task: Task, quota: Quota): void {
  worker.tasks.getOrInsertComputed(taskKey(role, task.subtopologyId), () => []).push(task.partition)
  worker.host.tasks.add(task.name)
  worker.count++
  quota.took(worker)
}

/** Limits the tasks per worker, so that all get equal numbers, give or take one. */
class Quota {
  readonly #least: number
  /** Number of workers that may still get one task more than the others. */
  #extra: number

  constructor(workers: readonly Worker[], total: number) {
    const count = Math.max(1, workers.length)
    this.#least = Math.floor(total / count)
    this.#extra = total % count
    for (const worker of workers) this.took(worker)
  }

  allows({ count }: Worker): boolean {
    return count < this.#least || (count === this.#least && this.#extra > 0)
  }

  took({ count }: Worker): void {
    if (count > this.#least) this.#extra--
  }
}
