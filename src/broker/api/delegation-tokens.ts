import { ErrorCode, KafkaError } from '#protocol'
import { parsePrincipal, printPrincipal } from '../../security/principal.ts'
import type { RequestContext } from './request-context.ts'

/**
 * Returns why the caller may not use the token APIs, or NONE: they require a configured secret, and
 * an authenticated client that did not itself log in with a token.
 */
export function refuseTokenRequest({ broker, caller }: RequestContext): ErrorCode {
  const { name, byToken } = caller.principal
  if (byToken || name === 'ANONYMOUS') return ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
  const isEnabled = broker.config.get('delegation.token.secret.key') !== null
  return isEnabled ? ErrorCode.NONE : ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED
}

export function principalFields(text: string): { principalType: string; principalName: string } {
  const { type = '', name = '' } = parsePrincipal(text) ?? {}
  return { principalType: type, principalName: name }
}

/** Changes a token, and returns its new expiry time or the error. */
export async function changedToken(
  context: RequestContext,
  change: (principal: string) => Promise<number>,
): Promise<{ errorCode: number; expiryTimestampMs: number; throttleTimeMs: number }> {
  const response = { expiryTimestampMs: 0, throttleTimeMs: 0 }
  const refusal = refuseTokenRequest(context)
  if (refusal !== ErrorCode.NONE) return { ...response, errorCode: refusal }
  try {
    const expiryTimestampMs = await change(printPrincipal(context.caller.principal))
    return { ...response, errorCode: ErrorCode.NONE, expiryTimestampMs }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { ...response, errorCode: error.code }
  }
}
