import { ErrorCode, KafkaError } from '#protocol'
import type { Handler } from '../request-context.ts'

// SaslAuthenticate v0–2
// Carries one token of the chosen SASL mechanism. After a failed login the connection closes.
// v1: session lifetime (KIP-368). v2: flexible.
export const saslAuthenticate: Handler<'SaslAuthenticate'> = async (context, request) => {
  const { sasl } = context.caller
  if (sasl === undefined) {
    const errorMessage = 'this listener has no SASL'
    return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, errorMessage, authBytes: Buffer.alloc(0) }
  }
  try {
    const { token, lifetimeMs } = await sasl.authenticate(request.authBytes)
    return {
      errorCode: ErrorCode.NONE,
      // Kafka also sends an empty message here, and not null.
      errorMessage: '',
      authBytes: token,
      sessionLifetimeMs: lifetimeMs,
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    if (!sasl.isOpen) context.caller.closeBehindResponse(error.message)
    return { errorCode: error.code, errorMessage: error.message, authBytes: Buffer.alloc(0) }
  }
}
