import { storeAsOf } from '../../broker/tiered/past-store.ts'
import { readOnly } from '../../broker/tiered/read-only-store.ts'
import { DiskError } from '../../env/env.ts'
import { ObjectStoreError } from '../../env/object-store.ts'
import { fillDirectory, isFree } from '../new-directory.ts'
import {
  claimBucket,
  type NewOwner,
  nextOwner,
  readOwner,
  replaceManifests,
  requireOwner,
  writeBackup,
} from './claim-bucket.ts'
import { findCluster } from './find-cluster.ts'
import { restoredRecords } from './new-metadata.ts'
import { type Outcome, outcomeOf } from './outcome.ts'
import { type Plan, planRestore } from './plan.ts'
import { RestoreError } from './restore-error.ts'
import type { RestoreOptions } from './restore-options.ts'
import { writeNodes } from './write-nodes.ts'

/** The plan may need retries: after fencing, each old partition can still finish one change. */
const MAX_ATTEMPTS = 5

/**
 * Creates the data directories of a cluster that continues the one in the bucket, and fences that.
 * If it fails or is killed, it can be repeated. Rejects with `RestoreError`, `ObjectStoreError`,
 * `DiskError` or `DirectoryInUse`.
 */
export async function restoreCluster(given: RestoreOptions): Promise<Outcome> {
  const source = given.asOfMs === undefined ? given.store : storeAsOf(given.store, given.asOfMs)
  const options = { ...given, store: given.isRehearsal ? readOnly(source) : source }
  const { env, store, to, isDryRun, skipsDamaged } = options
  const notEmpty = new RestoreError(`${to} is not empty. Choose another --data-dir`)
  if (!isDryRun && !isFree(env.disk, to)) throw notEmpty
  const clusterId = await findCluster(store, options.clusterId)
  // Whatever can be refused is refused before the old cluster is fenced.
  const trial = await planRestore(options, clusterId)
  const former = await readOwner(store, clusterId, trial.damage)
  if (!skipsDamaged) trial.damage.requireNone()
  if (isDryRun) return outcomeOf(trial)
  const outcome = await fillDirectory(env.disk, to, async () => {
    const owner = nextOwner(options, trial, former)
    if (options.isRehearsal) {
      await writeNodes(options, trial, owner, recordsOf(options, trial, owner))
      return outcomeOf(trial)
    }
    await claimBucket(options, clusterId, former, owner)
    return continueAs(owner, options, clusterId).catch((error: unknown) => {
      if (!(error instanceof ObjectStoreError || error instanceof DiskError)) throw error
      throw new RestoreError(
        `${error.message}. The old cluster is fenced by now: repeat the restore`,
      )
    })
  })
  if (outcome === undefined) throw notEmpty
  return outcome
}

async function continueAs(
  owner: NewOwner,
  options: RestoreOptions,
  clusterId: string,
): Promise<Outcome> {
  const plan = await takeManifests(owner, options, clusterId)
  const records = recordsOf(options, plan, owner)
  await writeBackup(options, plan, owner, records)
  await writeNodes(options, plan, owner, records)
  await requireOwner(options.store, clusterId, owner)
  return outcomeOf(plan)
}

function recordsOf({ layout }: RestoreOptions, plan: Plan, { generation }: NewOwner) {
  const { brokerIds, controllerIds } = layout
  const isAlone = brokerIds.length + controllerIds.length === 1
  return [...restoredRecords(plan, generation, brokerIds, isAlone)]
}

/** Reads the bucket again, since the old cluster may have uploaded more until it was fenced. */
async function takeManifests(
  owner: NewOwner,
  options: RestoreOptions,
  clusterId: string,
): Promise<Plan> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const plan = await planRestore(options, clusterId)
    if (!options.skipsDamaged) plan.damage.requireNone()
    await requireOwner(options.store, clusterId, owner)
    if (await replaceManifests(options, plan, owner)) return plan
  }
  throw new RestoreError(
    'the old cluster keeps changing the bucket. Stop it, and repeat the restore',
  )
}
