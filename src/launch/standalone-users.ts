import { createHash, timingSafeEqual } from 'node:crypto'
import { ANYBODY, type ListenerSecurity } from '../http/listener-security.ts'
import { user } from '../security/principal.ts'
import { credentialsIn } from '../security/sasl/http-login.ts'

/** Basic authentication for a port without a broker, and so without ACLs. */
export function loginAmong(passwords: ReadonlyMap<string, string>): ListenerSecurity['logIn'] {
  const digest = (text: string) => createHash('sha256').update(text).digest()
  return async ({ authorization }) => {
    const [given] = credentialsIn(authorization ?? '')
    if (given === undefined || given.mechanism === 'OAUTHBEARER') return undefined
    const expected = passwords.get(given.username)
    const isRight = timingSafeEqual(digest(given.password), digest(expected ?? ''))
    return isRight && expected ? { ...ANYBODY, principal: user(given.username) } : undefined
  }
}
