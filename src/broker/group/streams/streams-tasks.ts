import { type Assignment, assignmentOf } from '../assignment.ts'

/**
 * A task processes one partition of a subtopology. The active task processes records; a standby
 * only replicates its state.
 */
export type TaskRole = 'active' | 'standby' | 'warmup'

/** Tasks in the form used by messages and records. */
export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

export interface TasksByRole {
  readonly activeTasks: readonly TaskIds[]
  readonly standbyTasks: readonly TaskIds[]
  readonly warmupTasks: readonly TaskIds[]
}

const roles = ['active', 'standby', 'warmup'] as const

/**
 * Returns the key of tasks in an `Assignment`, which lets code written for topic partitions also
 * handle tasks.
 */
export function taskKey(role: TaskRole, subtopologyId: string): string {
  return `${role}/${subtopologyId}`
}

/** Returns the name of a task, which does not depend on its role. */
export function taskName(subtopologyId: string, partition: number): string {
  return `${subtopologyId}/${partition}`
}

export function roleOf(key: string): TaskRole {
  return roles.find((role) => key.startsWith(`${role}/`)) ?? 'active'
}

export function subtopologyOf(key: string): string {
  return key.slice(key.indexOf('/') + 1)
}

export function assignedTasks({ activeTasks, standbyTasks, warmupTasks }: TasksByRole): Assignment {
  const keyed = (role: TaskRole, tasks: readonly TaskIds[]) =>
    tasks.map(({ subtopologyId, partitions }) => ({
      topicId: taskKey(role, subtopologyId),
      partitions,
    }))
  return assignmentOf([
    ...keyed('active', activeTasks),
    ...keyed('standby', standbyTasks),
    ...keyed('warmup', warmupTasks),
  ])
}

export function tasksByRole(tasks: Assignment): TasksByRole {
  const listOf = (role: TaskRole): TaskIds[] =>
    [...tasks]
      .filter(([key]) => roleOf(key) === role)
      .map(([key, partitions]) => ({ subtopologyId: subtopologyOf(key), partitions }))
      .sort((left, right) => (left.subtopologyId < right.subtopologyId ? -1 : 1))
  return {
    activeTasks: listOf('active'),
    standbyTasks: listOf('standby'),
    warmupTasks: listOf('warmup'),
  }
}
