import { SqlError } from '../../engine/sql-error.ts'
import { parseScript } from '../../script/parse-script.ts'
import type { SchemaFinder } from '../../topics/schema-finder.ts'
import type { CheckedScript, CheckOptions } from '../contract.ts'
import type { Plan } from '../plan/plan.ts'
import type { Checkpoint, StoredLineage } from '../state/checkpoint.ts'
import { storedLineageOf } from '../state/stored-lineage.ts'
import { Workspace } from '../workspace.ts'
import { type Dataflow, openDataflow } from './dataflow.ts'
import { checkFit, fittedTo, type Variant } from './fit.ts'

const NO_SCHEMAS: SchemaFinder = {
  refresh: async () => undefined,
  withId: async () => undefined,
  latest: async () => undefined,
}

/** Finds all faults of a script that show without a cluster. Rejects with `SqlError`. */
export async function checkScript(
  text: string,
  options: CheckOptions = {},
): Promise<CheckedScript> {
  const script = parseScript(text)
  const { isSandboxed = false, isNew: isExact = false } = options
  const flow = await openDataflow(
    await Workspace.open(),
    script,
    { isSandboxed, isExact },
    NO_SCHEMAS,
  )
  flow.workspace.close()
  return summaryOf(flow.plan)
}

/** Checks a script from the network, and that it can go on from a checkpoint of `formerText`. */
export async function checkReplacement(
  text: string,
  stored: Checkpoint,
  formerText: string,
): Promise<CheckedScript> {
  const flow = await closedFlowOf(text, stored)
  checkFit({ ...stored, lineage: stored.lineage ?? (await lineageOf(formerText, stored)) }, flow)
  return summaryOf(flow.plan)
}

/** A query that has not run since format 16 has stored no lineage. */
async function lineageOf(text: string, stored: Checkpoint): Promise<StoredLineage | undefined> {
  try {
    return storedLineageOf((await closedFlowOf(text, stored)).plan)
  } catch (error) {
    // A script that this release refuses can only be mended by replacing it.
    if (error instanceof SqlError) return undefined
    throw error
  }
}

async function closedFlowOf(text: string, stored: Checkpoint): Promise<Dataflow> {
  const script = parseScript(text)
  const open = async (variant: Variant) =>
    openDataflow(await Workspace.open(), script, { isSandboxed: true, ...variant }, NO_SCHEMAS)
  const { flow } = await fittedTo(stored, await open({ isExact: false }), open)
  flow.workspace.close()
  return flow
}

export function summaryOf({ sources, statements, settings }: Plan): CheckedScript {
  const tables = [...sources.keys()]
  const streams = statements.flatMap((statement) => [...statement.streams])
  const written = [
    ...statements.map(({ sink }) => sink.topic),
    settings.lateTopic,
    settings.unreadableTopic,
  ]
  const bounds = streams.flatMap(({ start, end }) => [start, end])
  return {
    reads: [...new Set(tables.map(({ topic }) => topic))],
    writes: [...new Set(written.flatMap((topic) => topic ?? []))],
    groups: [
      ...new Set(
        bounds.flatMap((bound) => (bound?.mode === 'group-offsets' ? [bound.groupId] : [])),
      ),
    ],
    prints: statements.some(({ sink }) => sink.topic === undefined),
    name: settings.name,
  }
}
