import type {
  ApiName,
  ControlRequest,
  ControlResponseBody,
  ErrorCode,
  Requests,
  ResponseDrafts,
} from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Difference } from '../../config/cluster/differences.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { LogLevels } from '../../env/log-levels.ts'
import type { Authorizer } from '../../security/acls/authorizer.ts'
import type { Principal } from '../../security/principal.ts'
import type { SaslSession } from '../../security/sasl/session.ts'
import type { Controller } from '../controller/controller.ts'
import type { ConfigRefusal } from '../controller/forwarded-request.ts'
import type { GroupCoordinator } from '../group/group-coordinator.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { Mirrors } from '../mirror/mirrors.ts'
import type { QuorumAdministration } from '../quorum/quorum-administration.ts'
import type { Usage } from '../quota/usage.ts'
import type { Backlogs } from '../replica/backlog/backlogs.ts'
import type { FetchSessions } from '../replica/fetch/fetch-sessions.ts'
import type { OtherBroker, PartitionLeaders } from '../replica/partition-leaders.ts'
import type { AppendQueue } from '../replica/produce/append-queue.ts'
import type { CheckPool } from '../replica/produce/batch-checks.ts'
import type { MisplacedKeys } from '../replica/produce/misplaced-keys.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { LeaseManager } from '../share/lease-manager.ts'
import type { ShareCoordinator } from '../share/share-coordinator.ts'
import type { SharePartitionManager } from '../share/share-partition-manager.ts'
import type { ClientTelemetry } from '../telemetry/client-telemetry.ts'
import type { Coordinators } from '../txn/add-partitions.ts'
import type { MarkerDestination } from '../txn/markers.ts'
import type { TransactionCoordinator } from '../txn/transaction-coordinator.ts'
import type { JustFenced } from './just-fenced.ts'
import type { LikeRefusals } from './like-refusals.ts'
import type { LingeringBrokers } from './lingering-brokers.ts'
import type { Cause } from './refusal-causes.ts'
import type { TopicClients } from './topic-clients.ts'

/** The parts of a broker that handlers may use. Each broker has one such object. */
export interface BrokerContext {
  readonly brokerId: number
  readonly clock: Clock
  readonly logger: Logger
  /** The adjustable log levels, or undefined if an embedding application controls logging. */
  readonly logLevels?: LogLevels | undefined
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly replicas: ReplicaManager
  /** The threads that check batches, or undefined if all are checked on the event loop. */
  readonly checkPool?: CheckPool | undefined
  readonly controller: Controller
  readonly quorum: QuorumAdministration
  readonly groups: GroupCoordinator
  readonly transactions: TransactionCoordinator
  /** Acquires and acknowledges records for members of share groups. */
  readonly sharePartitionManager: SharePartitionManager
  readonly leaseManager: LeaseManager
  /** Stores the progress of share groups. */
  readonly shareCoordinator: ShareCoordinator
  readonly partitionLeaders: PartitionLeaders
  readonly misplacedKeys: MisplacedKeys
  /** Tells how far consumers are behind. */
  readonly backlogs: Backlogs
  /** The mirrors, or undefined if the broker was started without `startMirroring`. */
  readonly mirrors?: Mirrors | undefined
  /**
   * Returns a connection to another broker for requests about transactions. Throws `NetworkError`
   * while its address is unknown.
   */
  readonly coordinatorAt: (brokerId: number) => OtherBroker
  /** Adds partitions of this broker to transactions, whichever broker coordinates them. */
  readonly coordinators: Coordinators
  /** Writes transaction markers to partitions that this broker leads. */
  readonly localMarkers: MarkerDestination
  readonly fetchSessions: FetchSessions
  readonly topicClients?: TopicClients
  readonly justFenced?: JustFenced
  readonly lingering?: LingeringBrokers
  /** What `ottla.like` has refused, or undefined without that key. */
  readonly likeRefusals?: LikeRefusals | undefined
  /** Knows the settings and clocks in which nodes differ, and compares them again on request. */
  readonly settingsWatch?: {
    readonly differences: readonly Difference[]
    readonly wrongClocks: readonly { readonly nodeId: number; readonly aheadMs: number }[]
    compare(): Promise<boolean>
  }
  readonly reachability?: {
    unreachableNodes(): Promise<readonly { readonly nodeId: number; readonly reason: string }[]>
  }
  readonly telemetry: ClientTelemetry
  /** The authorizer, or undefined if none is configured and everything is allowed. */
  readonly authorizer?: Authorizer | undefined
  /**
   * Returns why this broker could not use the values of the `changed` keys. Undefined on nodes
   * without a listener for clients.
   */
  readonly configProblem?: (
    config: BrokerConfig,
    changed: readonly string[],
  ) => Promise<string | undefined>
  /** The receivers of messages from other nodes. The first that knows a message answers it. */
  readonly control: readonly ControlReceiver[]
}

/**
 * Answers its own messages of control.proto, and returns undefined for all others. A thrown
 * `KafkaError` becomes the error of the response. The sender belongs to this cluster, but the node
 * id it states is not verified.
 */
export interface ControlReceiver {
  /** Sees each message first, even one from another cluster. It may throw as `receive` does. */
  inspect?(request: ControlRequest): void
  /** Sees each message of this cluster before any is answered, and may reject as `receive` does. */
  admit?(request: ControlRequest, connection: object): Promise<void> | undefined
  receive?(
    request: ControlRequest,
    connection: Pick<Caller, 'connectionId' | 'closed' | 'onClose'>,
  ): ControlResponseBody | Promise<ControlResponseBody> | undefined
}

/** A client connection as handlers see it. */
export interface Caller {
  /** An id that is unique in this process, and never reused. */
  readonly connectionId: number
  readonly remoteAddress: string
  /** The authenticated principal; ANONYMOUS on listeners without authentication. */
  readonly principal: Principal
  /** State of the SASL authentication; undefined on listeners without SASL. */
  readonly sasl: SaslSession | undefined
  /** True once a follower has fetched on this connection. No lack of memory stops it then. */
  isFollower?: boolean
  /** The monotonic time at which a follower's latest fetch was read from this connection. */
  followerFetchedMs?: number
  fetchCount?: number
  /** Name and version of the client software (KIP-511). */
  software?: { readonly name: string; readonly version: string }
  /** The incarnation id of the node whose service the client claims to be. It is not verified. */
  claimedIncarnationId?: string
  /** The version of the client's ApiVersions request, or undefined if it has sent none. */
  apiVersionsVersion?: number
  /** The version of the client's latest Metadata request, or undefined if it has sent none. */
  metadataVersion?: number
  /**
   * Set for a client that may lose records when a request is not answered: a server that stops ends
   * its connection between requests.
   */
  endsBetweenRequests?: boolean
  /**
   * Set once the connection only awaits its last responses: whatever cannot be done at once should
   * be refused.
   */
  isEnding?: boolean
  /** The API of the connection's next request, while that waits for an earlier response. */
  waitingApi?: ApiName | undefined
  /** The monotonic time before which the connection's next fetch does not read. */
  nextFetchAtMs?: number
  /** The queue of the connection's batches, which its first Produce request creates. */
  appendQueue?: AppendQueue
  /** Closes the connection after the response to this request. `why` is logged. */
  closeBehindResponse(why: string): void
  readonly listenerName: string
  /** True if the connection came through a listener for other nodes. */
  readonly mayBeNode?: boolean
  /** The address under which this client reaches the broker, as responses should name it. */
  readonly advertised: { readonly host: string; readonly port: number }
  /** True once the connection has closed, when a waiting request may give up. */
  readonly closed: boolean
  /** Whether the connection can send parts of files without reading them into this process. */
  readonly sendsFiles: boolean
  /**
   * Calls `run` when the connection closes, or at once if it already has. Returns a function that
   * removes the callback.
   */
  onClose(run: () => void): () => void
}

export interface RequestContext {
  readonly apiVersion: number
  readonly clientId: string | null
  readonly caller: Caller
  readonly broker: BrokerContext
  /** Charges the request to the client's quotas; undefined if no quota applies. */
  readonly usage?: Usage | undefined
  /** The earliest time at which the request can have arrived, on the clock of connections. */
  readonly arrivedMs?: number | undefined
  /** True if another node forwarded the request. That node waits for the created topics itself. */
  readonly isForwarded?: boolean
  /** Set by the node that forwarded the request if it cannot use its new configs. */
  readonly configRefusal?: ConfigRefusal | undefined
  /**
   * Set by the handler of a pipelined API if the next request has to wait: until the promise
   * resolves, or for the response.
   */
  nextWaits?: Promise<void> | 'for the response'
  /** Under `ottla.like`, collects the rules of the release that may explain an error. */
  likeCauses?: Set<Cause>
  /**
   * Returns the error that a test's fault rule gives to a partition, or NONE. The rule fires by this
   * call, so the handler must then fail the partition. A request for several groups names the group.
   */
  faultOf?: (topic: string, index: number, groupId?: string) => ErrorCode
  /** The partitions that `faultOf` has failed, by `partitionName`. No other node may serve them. */
  failedByFaults?: Set<string>
}

/** Returned instead of a response for Produce with acks=0: nothing is sent. */
export const NO_RESPONSE: unique symbol = Symbol('no response')
/** Returned instead of a response to close the connection, as for an error with acks=0. */
export const CLOSE_CONNECTION: unique symbol = Symbol('close the connection')

/** A handler's result: a response, `NO_RESPONSE` or `CLOSE_CONNECTION`. */
export type ResponseOrNone<Response> = Response | typeof NO_RESPONSE | typeof CLOSE_CONNECTION
export type HandlerResult<Name extends ApiName> = ResponseOrNone<ResponseDrafts[Name]>

/**
 * Handles one request: checks it, calls one or two modules, and builds the response. Everything
 * before the first `await` runs in the order in which the requests of a connection arrived. The
 * handler must catch each `KafkaError` and put it into the response's error field. Any other error
 * is a bug: it is logged and closes the connection.
 *
 * `bytes` and `records` fields of the request are views of the received frame. `borrowsUpToBytes`
 * of the API's row (api-row.ts) says how long they are valid. Anything kept for long must be
 * copied, since a view of ten bytes keeps the whole frame in memory.
 */
export type Handler<Name extends ApiName> = (
  context: RequestContext,
  request: Requests[Name],
) => HandlerResult<Name> | Promise<HandlerResult<Name>>
