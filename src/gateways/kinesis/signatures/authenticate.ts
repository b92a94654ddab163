import type { Clock, HttpRequest } from '../../../env/env.ts'
import type { ListenerAccessKeys, ListenerSecurity } from '../../../http/listener-security.ts'
import { DEFAULT_REGION } from '../api/arns.ts'
import { KinesisError } from '../api/errors.ts'
import type { Authenticate } from '../operation.ts'
import { ALGORITHM, authorizationOf, invalidSignature } from './authorization.ts'
import { canonicalHash } from './canonical-request.ts'

/**
 * Finds the user of a request: by its signature (Signature Version 4) if the listener has SASL,
 * else by its certificate, whatever the signature. `clock` is the machine's, like that of clients.
 */
export function authenticator(security: ListenerSecurity, clock: Clock): Authenticate {
  const { accessKeys } = security
  return accessKeys === undefined ? byConnection(security) : bySignature(accessKeys, clock)
}

function byConnection(security: ListenerSecurity): Authenticate {
  return async (request, readBody) => {
    const { certificate, remoteAddress } = request
    const user = await security.logIn({ authorization: undefined, certificate, remoteAddress })
    if (user === undefined) throw unrecognized('The client certificate names no user.')
    return { user, region: regionOf(request), body: await readBody() }
  }
}

/** Authenticates by Signature Version 4. A session token is treated as any other signed header. */
function bySignature(accessKeys: ListenerAccessKeys, clock: Clock): Authenticate {
  return async (request, readBody) => {
    const { keyId, scope, time, signedHeaders, signature } = authorizationOf(request, clock.now())
    if (!(await accessKeys.has(keyId))) {
      throw unrecognized(
        'The security token included in the request is invalid. The access key id must be a user whose password is in the configuration, or a delegation token.',
      )
    }
    const body = await readBody()
    const hash = canonicalHash(request, signedHeaders, body)
    const signed = { scope, signature, stringToSign: `${ALGORITHM}\n${time}\n${scope}\n${hash}` }
    const user = await accessKeys.logIn(keyId, signed, request.remoteAddress)
    if (user !== undefined) return { user, region: regionOf(request), body }
    throw invalidSignature(
      'The request signature we calculated does not match the signature you provided. The secret access key is the password of the user.',
    )
  }
}

function regionOf(request: HttpRequest): string {
  const header = request.header('authorization') ?? ''
  return /\/([\w-]{1,64})\/kinesis\/aws4_request/.exec(header)?.[1] ?? DEFAULT_REGION
}

function unrecognized(message: string): KinesisError {
  return new KinesisError('UnrecognizedClientException', message)
}
