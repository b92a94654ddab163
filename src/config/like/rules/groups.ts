import { departs, type LikeSetting } from '../departures.ts'

/** The rules of the group coordinator that depend on `ottla.like`. */
export interface GroupRules {
  /** A member of a group that does not exist gets UNKNOWN_MEMBER_ID, not GROUP_ID_NOT_FOUND. */
  readonly asksToRejoinMissingGroup: boolean
  /** A consumer group that refuses a JoinGroup repeats the member's id in its response. */
  readonly repeatsRefusedMemberId: boolean
  /** A new pattern matches its topics already in the heartbeat that brings it. */
  readonly resolvesPatternsBeforeJoin: boolean
  /**
   * New targets are computed at most once per assignment interval (KIP-1263). In share groups, the
   * heartbeats of Ottla's own clients do not wait.
   */
  readonly waitsForAssignmentInterval: boolean
  /** Members get a shorter heartbeat interval while they wait for an assignment. */
  readonly shortensHeartbeatInterval: boolean
  /** A heartbeat may carry the previous member epoch without listing what the member owns. */
  readonly takesPreviousEpochWithoutReport: boolean
  /** A commit may carry an earlier member epoch, for partitions that the member has kept since. */
  readonly takesCommitWithPreviousEpoch: boolean
  /** A commit of an offset below -2 is refused. */
  readonly refusesLowOffsets: boolean
  /** A commit that is too large for one batch is split, instead of being refused. */
  readonly splitsLargeCommits: boolean
  /** OffsetDelete deletes an empty classic group together with its last offset. */
  readonly deletesGroupWithLastOffset: boolean
  /**
   * The state of share partitions is created by a member's second heartbeat, not by its first.
   * Ottla's own clients are exempt.
   */
  readonly defersShareState: boolean
  /** The internal topics of a streams group are created before the heartbeat is handled. */
  readonly createsStreamsTopicsFirst: boolean
  /** A streams group without running members accepts another topology. */
  readonly takesNewTopology: boolean
}

export function groupRulesOf(config: LikeSetting): GroupRules {
  return {
    asksToRejoinMissingGroup: departs(config, 'unknown member of missing group'),
    repeatsRefusedMemberId: departs(config, 'fields beside an error'),
    resolvesPatternsBeforeJoin: departs(config, 'patterns before joining'),
    waitsForAssignmentInterval: !departs(config, 'no assignment interval'),
    shortensHeartbeatInterval: departs(config, 'shorter heartbeat interval'),
    takesPreviousEpochWithoutReport: departs(config, 'previous epoch without report'),
    takesCommitWithPreviousEpoch: departs(config, 'commit with previous epoch'),
    refusesLowOffsets: departs(config, 'lowest offset'),
    splitsLargeCommits: departs(config, 'large commits'),
    deletesGroupWithLastOffset: !departs(config, 'group without offsets'),
    defersShareState: !departs(config, 'share state before joining'),
    createsStreamsTopicsFirst: departs(config, 'streams topics before joining'),
    takesNewTopology: departs(config, 'new topology'),
  }
}
