// Chooses the ACLs that stand for those of the source here, so that nobody may do more than there.
import type { TimeBudget } from '../env/time-budget.ts'
import {
  type Acl,
  aclKey,
  covers,
  isWildcard,
  PatternType,
  Permission,
  ResourceType,
} from '../security/acls/acl.ts'
import { refusal } from './problems.ts'
import type { Resources } from './resources.ts'

/** What decides on the ACLs besides those of the source. */
export interface Target {
  /** Has the types whose ACLs are copied. */
  readonly resources: ReadonlyMap<number, Resources>
  /** The ACLs that this cluster has, by their keys. */
  readonly stored: ReadonlyMap<string, Acl>
  /** The topics that have been stopped, whose own ACLs no longer follow the source. */
  readonly stoppedTopics: ReadonlySet<string>
  /** True while a mirror of another source runs, which may bring a topic of any name. */
  readonly hasOtherSource: boolean
  /** `allow.everyone.if.no.acl.found`, with which an allowance also keeps all others out. */
  readonly allowsEveryone: boolean
  readonly maxAcls: number
}

export interface AclChoice {
  readonly wanted: Map<string, Acl>
  /** The allowances that are copied only for the resources of the source that they match. */
  readonly narrowed: Acl[]
  /** The allowances for prefixes that no copied topic has. */
  readonly unmatched: Acl[]
}

export const allows = (acl: Acl) => acl.permissionType === Permission.ALLOW

export const isWide = (acl: Acl) => acl.patternType === PatternType.PREFIXED || isWildcard(acl)

export async function chooseAcls(
  atSource: readonly Acl[],
  target: Target,
  budget: TimeBudget,
): Promise<AclChoice> {
  const choice: AclChoice = { wanted: new Map(), narrowed: [], unmatched: [] }
  const want = (acl: Acl) => {
    if (choice.wanted.set(aclKey(acl), acl).size <= target.maxAcls) return
    throw refusal(`they would be more than ${target.maxAcls}; raise ottla.acls.max`)
  }
  for (const acl of atSource.filter(allows)) {
    if (budget.isOver()) await budget.pause()
    const resources = target.resources.get(acl.resourceType)
    if (resources === undefined) continue
    const isStored = target.stored.has(aclKey(acl))
    if (!followsSource(acl, target)) {
      if (isWide(acl) && !isStored) choice.unmatched.push(acl)
    } else if (
      // What is created under a stored allowance falls under it, as it would at the source.
      (!isStored && resources.hasOwnUnder(acl)) ||
      (target.hasOtherSource && isWide(acl))
    ) {
      choice.narrowed.push(acl)
      for (const resourceName of resources.copiedUnder(acl)) {
        want({ ...acl, resourceName, patternType: PatternType.LITERAL })
      }
    } else want(acl)
  }
  const wide = [...choice.wanted.values()].filter(isWide)
  for (const acl of atSource.filter((each) => !allows(each))) {
    if (budget.isOver(true)) await budget.pause()
    const resources = target.resources.get(acl.resourceType)
    if (resources === undefined || isOfStoppedTopic(acl, target)) continue
    const isForeign =
      acl.resourceType === ResourceType.TOPIC &&
      resources.hasOwnUnder(acl) &&
      !resources.hasCopiedUnder(acl)
    if (!isForeign || wide.some((allowance) => overlap(acl, allowance))) want(acl)
  }
  return choice
}

/** Reports whether an allowance is created and deleted here as it is at the source. */
export function followsSource(acl: Acl, { resources, allowsEveryone }: Target): boolean {
  const ofType = resources.get(acl.resourceType)
  if (ofType === undefined) return false
  if (acl.resourceType !== ResourceType.TOPIC || isWildcard(acl)) return true
  return ofType.hasCopiedUnder(acl) || (allowsEveryone && !ofType.hasOwnUnder(acl))
}

export function isOfStoppedTopic(acl: Acl, { stoppedTopics }: Target): boolean {
  return (
    acl.resourceType === ResourceType.TOPIC && !isWide(acl) && stoppedTopics.has(acl.resourceName)
  )
}

/** Reports whether some resource matches both ACLs. */
export function overlap(one: Acl, other: Acl): boolean {
  return (
    one.resourceType === other.resourceType &&
    (covers(one, other.resourceName) || covers(other, one.resourceName))
  )
}
