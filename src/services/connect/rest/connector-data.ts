/** Converts a connector's description to the answers of the REST API. */

import { isObject, type JsonObject } from '../../../base/json/json.ts'
import { version } from '../../../base/version.ts'
import type { ConnectorDescription } from '../runtime/description.ts'
import { numberIn } from '../runtime/description.ts'
import { awaitedWorker } from '../runtime/notices.ts'
import type { InfoData, ProgressData, StatusData } from './data.ts'

export function statusData({ name, connector, tasks, type }: ConnectorDescription): StatusData {
  const versioned = <Part>(part: Part) => ({ ...part, version })
  return { name, connector: versioned(connector), tasks: tasks.map(versioned), type }
}

/** A user who may not see the config gets only its name and class. */
export function infoData({ name, className, config, tasks, type }: ConnectorDescription): InfoData {
  return {
    name,
    config: config ?? { name, 'connector.class': className },
    tasks: tasks.map(({ id }) => ({ connector: name, task: id })),
    type,
  }
}

export function progressData(connector: ConnectorDescription): ProgressData {
  const { state, progress, restarts, tasks, owner, editors } = connector
  const { counts, lag, waiting, task } = progress
  const current: JsonObject = state === 'RUNNING' ? task : {}
  const { phase, snapshot, slotLagBytes, warnings } = current
  return {
    phase: typeof phase === 'string' && !/^(streaming|done)$/.test(phase) ? phase : null,
    snapshot: isObject(snapshot)
      ? {
          table: typeof snapshot['table'] === 'string' ? snapshot['table'] : null,
          rows: numberIn(snapshot['rows']) ?? 0,
          estimatedRows: numberIn(snapshot['estimatedRows']),
        }
      : null,
    records: counts.written,
    skipped: counts.errors,
    lag,
    lagBytes: numberIn(slotLagBytes),
    problem: (state === 'RESTARTING' ? tasks[0]?.trace : waiting) ?? null,
    warnings: Array.isArray(warnings) ? warnings.map(String) : waitsFor(connector),
    notices: connector.notices,
    restarts,
    owner,
    editors,
    details: task,
  }
}

function waitsFor({ state, connector, owner }: ConnectorDescription): string[] {
  return state === 'UNASSIGNED' && connector.worker_id === '' ? [awaitedWorker(owner)] : []
}
