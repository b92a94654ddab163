import { type DescribeUserScramCredentialsResponseDraft, ErrorCode } from '#protocol'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

type Result = DescribeUserScramCredentialsResponseDraft['results'][number]

// DescribeUserScramCredentials v0
// Returns the users with SCRAM credentials, their mechanisms and iteration counts (KIP-554), but
// never keys. An empty list of users means all.
export const describeUserScramCredentials: Handler<'DescribeUserScramCredentials'> = (
  context,
  request,
) => {
  const { scramCredentials } = context.broker.metadata.current
  const byUser = Map.groupBy(scramCredentials.values(), ({ name }) => name)
  const requested = new Set<string>()
  const requestedTwice = new Set<string>()
  for (const { name } of request.users ?? [])
    (requested.has(name) ? requestedTwice : requested).add(name)
  const names = requested.size === 0 ? [...byUser.keys()].sort() : [...requested]
  const results = names.map((user): Result => {
    if (requestedTwice.has(user)) {
      return {
        user,
        errorCode: ErrorCode.DUPLICATE_RESOURCE,
        errorMessage: NAMED_TWICE,
        credentialInfos: [],
      }
    }
    const credentials = byUser.get(user)
    if (credentials === undefined) {
      return {
        user,
        errorCode: ErrorCode.RESOURCE_NOT_FOUND,
        errorMessage: NO_USER,
        credentialInfos: [],
      }
    }
    const credentialInfos = credentials.map(({ mechanism, iterations }) => ({
      mechanism,
      iterations,
    }))
    return { user, ...errorFields(undefined), credentialInfos }
  })
  return { throttleTimeMs: 0, ...errorFields(undefined), results }
}

const NAMED_TWICE = 'the user appears twice in the request'
const NO_USER = 'there are no SCRAM credentials of this user'
