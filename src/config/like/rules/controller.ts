import { departs, type LikeSetting } from '../departures.ts'

/** The rules of the controller that depend on `ottla.like`. */
export interface ControllerRules {
  /** Clients may create internal topics without `ottla.internal.topics.create.enable`. */
  readonly letsClientsCreateInternalTopics: boolean
  /** Two topics of one request must differ in more than `.` and `_`. */
  readonly refusesCollisionsInRequest: boolean
  /** `message.format.version` must name a release of Kafka. */
  readonly checksFormatVersion: boolean
  /** A change of a broker's config must keep Kafka's rules, as that threads at most double. */
  readonly limitsBrokerChanges: boolean
  /** `min.insync.replicas` can be neither set for one broker nor removed from the cluster. */
  readonly needsClusterWideMinIsr: boolean
  /** One request may change both SCRAM credentials of a user. */
  readonly takesBothScramCredentials: boolean
  /** One renewal extends a delegation token by at most `delegation.token.expiry.time.ms`. */
  readonly capsTokenRenewal: boolean
}

export function controllerRulesOf(config: LikeSetting): ControllerRules {
  return {
    letsClientsCreateInternalTopics: !departs(config, 'no creation of internal topics'),
    refusesCollisionsInRequest: departs(config, 'collisions in one request'),
    checksFormatVersion: !departs(config, 'any format version'),
    limitsBrokerChanges: !departs(config, 'any change of brokers'),
    needsClusterWideMinIsr: !departs(config, 'minimum of one broker'),
    takesBothScramCredentials: departs(config, 'both SCRAM credentials'),
    capsTokenRenewal: !departs(config, 'long token renewal'),
  }
}
