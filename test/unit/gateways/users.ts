import { ANY_ACL, deleteAcls } from '../../../src/client/acls.ts'
import { alterScramUser } from '../../../src/client/users.ts'
import { ResourceType } from '../../../src/security/acls/acl.ts'
import { passwordOf, type TestGateway } from './gateway.ts'

const MECHANISM = 'SCRAM-SHA-256'
const TYPES = ['TOPIC', 'GROUP', 'CLUSTER'] as const

let count = 0

/** Adds a user who can be deleted, and who may do everything by one ACL for each type. */
export async function newUser(gateway: TestGateway) {
  const { client } = gateway
  const name = `user-${++count}`
  const principal = `User:${name}`
  const set = [{ mechanism: MECHANISM, password: passwordOf(name) }] as const
  const user = {
    name,
    principal,
    add: () => alterScramUser(client, name, { set }),
    delete: () => alterScramUser(client, name, { remove: [MECHANISM] }),
    grant: (type: (typeof TYPES)[number]) =>
      gateway.allow(name, 'ALL', type, type === 'CLUSTER' ? undefined : '*'),
    revoke: (type: (typeof TYPES)[number]) =>
      deleteAcls(client, [{ ...ANY_ACL, principal, resourceType: ResourceType[type] }]),
  }
  await Promise.all([user.add(), ...TYPES.map(user.grant)])
  return user
}

export type TestUser = Awaited<ReturnType<typeof newUser>>

/** With these, a listener takes `bearer`. */
export const WITH_OAUTH = {
  'sasl.enabled.mechanisms': `PLAIN,${MECHANISM},OAUTHBEARER`,
  'ottla.sasl.oauthbearer.unsecured': true,
}

/** The value of the header `authorization`, with an unsigned token. */
export function bearer(sub: string, validSeconds = 3_600): string {
  const parts = [
    { alg: 'none' },
    { sub, iat: 0, exp: Math.ceil(Date.now() / 1_000) + validSeconds },
  ]
  const encoded = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
  return `Bearer ${encoded.join('.')}.`
}
