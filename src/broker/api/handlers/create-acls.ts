import { ErrorCode } from '#protocol'
import type { Outcome } from '../../controller/decision.ts'
import { inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields, NO_AUTHORIZER } from '../responses.ts'

// CreateAcls v0–3
// Adds ACLs, independently of each other. Adding an existing one succeeds. Without an authorizer,
// each entry fails with SECURITY_DISABLED.
// v1: pattern types (KIP-290). v2: flexible. v3: resource type user.
export const createAcls: Handler<'CreateAcls'> = async ({ broker }, { creations }) => {
  const { authorizer, clock, controller } = broker
  if (authorizer === undefined) {
    const refusal = { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: NO_AUTHORIZER }
    return { throttleTimeMs: 0, results: creations.map(() => refusal) }
  }
  const changes = creations.map(({ resourcePatternType: patternType, ...acl }, index) => ({
    // The key is the index, because an ACL may appear twice: the second one then already exists.
    key: String(index),
    size: 1,
    acl: { ...acl, patternType },
  }))
  const outcomes = await inChunks(
    { clock, controller },
    changes,
    (chunk) => controller.createAcls(chunk.map(({ acl }) => acl)),
    (_change, error): Outcome<undefined> => ({ error }),
  )
  return { throttleTimeMs: 0, results: outcomes.map(({ error }) => errorFields(error)) }
}
