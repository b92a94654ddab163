import { type ApiName, ErrorCode, errorName, type Requests } from '#protocol'
import { loggable } from '../../base/loggable.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { AuditLog } from '../../security/audit-log.ts'
import { printPrincipal } from '../../security/principal.ts'
import { type ApiRow, type ApiTable, withRows } from './api-row.ts'
import type { RequestContext } from './request-context.ts'
import { onResponse } from './responses.ts'

/** Returns the names of what a request changes. Values are left out, because they may be secret. */
type Subjects = {
  readonly [Name in ApiName]?: (request: Requests[Name]) => readonly string[] | undefined
}

const resourceNames = (request: {
  readonly resources: readonly {
    readonly resourceType: number
    readonly resourceName: string
    readonly configs: readonly { readonly name: string }[]
  }[]
}) =>
  request.resources.map(({ resourceType, resourceName, configs }) => {
    const keys = configs.map(({ name }) => name).join(',')
    return `${resourceType}:${resourceName} ${keys}`
  })

const subjects: Subjects = {
  CreateTopics: ({ topics }) => topics.map(({ name }) => name),
  CreatePartitions: ({ topics }) => topics.map(({ name, count }) => `${name} ${count}`),
  DeleteTopics: ({ topics, topicNames }) => [
    ...topicNames,
    ...topics.map(({ name, topicId }) => name ?? topicId),
  ],
  DeleteRecords: ({ topics }) => topics.map(({ name }) => name),
  AlterConfigs: resourceNames,
  IncrementalAlterConfigs: resourceNames,
  CreateAcls: ({ creations }) =>
    creations.map(({ principal, permissionType, operation, resourceType, resourceName }) =>
      [principal, permissionType, operation, resourceType, resourceName].join(' '),
    ),
  DeleteAcls: ({ filters }) =>
    filters.map(({ principalFilter, resourceTypeFilter, resourceNameFilter }) =>
      [principalFilter ?? '*', resourceTypeFilter, resourceNameFilter ?? '*'].join(' '),
    ),
  AlterClientQuotas: ({ entries }) =>
    entries.map(({ entity, ops }) => {
      const parts = entity.map(({ entityType, entityName }) => `${entityType}=${entityName ?? '*'}`)
      return [...parts, ...ops.map(({ key }) => key)].join(' ')
    }),
  AlterUserScramCredentials: ({ deletions, upsertions }) =>
    [...deletions, ...upsertions].map(({ name }) => name),
  CreateDelegationToken: ({ ownerPrincipalName, renewers }) => [
    ownerPrincipalName ?? '',
    ...renewers.map(({ principalName }) => principalName),
  ],
  RenewDelegationToken: () => [],
  ExpireDelegationToken: () => [],
  AlterPartitionReassignments: ({ topics }) => topics.map(({ name }) => name),
  AlterReplicaLogDirs: ({ dirs }) =>
    dirs.flatMap(({ path, topics }) => topics.map(({ name }) => `${name} ${path}`)),
  AddRaftVoter: ({ voterId }) => [String(voterId)],
  RemoveRaftVoter: ({ voterId }) => [String(voterId)],
  ElectLeaders: ({ topicPartitions }) => topicPartitions?.map(({ topic }) => topic) ?? ['*'],
  UpdateFeatures: ({ featureUpdates }) => featureUpdates.map(({ feature }) => feature),
  WriteTxnMarkers: ({ markers }) => markers.flatMap(({ topics }) => topics.map(({ name }) => name)),
  UnregisterBroker: ({ brokerId }) => [String(brokerId)],
  DeleteGroups: ({ groupsNames }) => groupsNames,
  OffsetDelete: ({ groupId }) => [groupId],
  AlterShareGroupOffsets: ({ groupId }) => [groupId],
  DeleteShareGroupOffsets: ({ groupId }) => [groupId],
  OttlaMirror: ({ action, name }) =>
    action === 'describe' || action === 'status' ? undefined : [`${action} ${name}`],
}

const REFUSALS: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  ErrorCode.SASL_AUTHENTICATION_FAILED,
])

/**
 * Wraps the APIs so that each requested change and each refusal is logged: the principal, its
 * address, the resources and the errors. A forwarded request is logged by the node that handles it.
 */
export function auditedApis(apis: ApiTable, logger: Logger, clock: Clock): ApiTable {
  const audit = new AuditLog(logger, clock)
  return withRows(apis, (name, row) => auditedRow(name, row, audit))
}

function auditedRow<Name extends ApiName>(
  name: Name,
  row: ApiRow<Name>,
  audit: AuditLog,
): ApiRow<Name> {
  if (row.nodesOnly) return row
  const subjectsOf: Subjects[Name] = subjects[name]
  return {
    ...row,
    handle: (context, request) => {
      const what = subjectsOf?.(request)
      return onResponse(row.handle(context, request), (response) => {
        record(audit, name, context, what, response)
        return response
      })
    },
  }
}

function record(
  audit: AuditLog,
  api: ApiName,
  { caller, clientId }: RequestContext,
  what: readonly string[] | undefined,
  response: unknown,
): void {
  const codes = new Set<number>()
  collectErrors(response, codes)
  const isRefused = [...codes].some((code) => REFUSALS.has(code))
  if (what === undefined && !isRefused) return
  const entry = {
    api,
    principal: printPrincipal(caller.principal),
    remoteAddress: caller.remoteAddress,
    what,
    errors: [...codes].map((code) => errorName(code)),
    more: { clientId: loggable(clientId) },
  }
  if (isRefused) audit.refused(entry, api)
  else audit.changed(entry)
}

/** Names of error code fields; AddPartitionsToTxn has one of its own. */
const ERROR_FIELDS: ReadonlySet<string> = new Set(['errorCode', 'partitionErrorCode'])

/** Collects all error codes in a response, at any level. */
function collectErrors(value: unknown, codes: Set<number>): void {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return
  if (Array.isArray(value)) {
    for (const element of value) collectErrors(element, codes)
    return
  }
  for (const [name, part] of Object.entries(value)) {
    if (ERROR_FIELDS.has(name) && typeof part === 'number' && part !== 0) codes.add(part)
    else if (Array.isArray(part)) collectErrors(part, codes)
  }
}
