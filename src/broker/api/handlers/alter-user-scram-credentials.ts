import type { ScramDeletion, ScramUpsertion } from '../../controller/alter-scram-credentials.ts'
import type { Outcome } from '../../controller/decision.ts'
import { inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

/** All changes to the credentials of one user. */
interface UserChange {
  readonly key: string
  readonly size: number
  readonly deletions: ScramDeletion[]
  readonly upsertions: ScramUpsertion[]
}

// AlterUserScramCredentials v0
// Creates, replaces and deletes SCRAM credentials (KIP-554). The changes to one user are applied
// together or not at all.
export const alterUserScramCredentials: Handler<'AlterUserScramCredentials'> = async (
  { broker },
  { deletions, upsertions },
) => {
  const { clock, controller } = broker
  const users = new Map<string, UserChange>()
  for (const { name } of [...deletions, ...upsertions]) {
    users.set(name, { key: name, size: 1, deletions: [], upsertions: [] })
  }
  for (const deletion of deletions) users.get(deletion.name)?.deletions.push(deletion)
  for (const upsertion of upsertions) users.get(upsertion.name)?.upsertions.push(upsertion)
  const outcomes = await inChunks(
    { clock, controller },
    [...users.values()],
    (chunk) =>
      controller.alterScramCredentials(
        chunk.flatMap((user) => user.deletions),
        chunk.flatMap((user) => user.upsertions),
      ),
    ({ key }, error): [string, Outcome<undefined>] => [key, { error }],
  )
  return {
    throttleTimeMs: 0,
    results: outcomes.map(([user, { error }]) => ({ user, ...errorFields(error) })),
  }
}
