import { changedToken } from '../delegation-tokens.ts'
import type { Handler } from '../request-context.ts'

// ExpireDelegationToken v1–2
// Sets the remaining lifetime of a token; a negative one expires it at once.
// v2: flexible.
export const expireDelegationToken: Handler<'ExpireDelegationToken'> = (
  context,
  { hmac, expiryTimePeriodMs: periodMs },
) =>
  changedToken(context, (principal) =>
    context.broker.controller.expireDelegationToken({ principal, hmac, periodMs }),
  )
