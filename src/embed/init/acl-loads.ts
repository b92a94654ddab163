import { didYouMean } from '../../base/nearest.ts'
import { MAX_CHANGES_PER_REQUEST } from '../../broker/controller/limits.ts'
import { createAcls, deleteAcls } from '../../client/acls.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { usesSasl, usesTls } from '../../config/listeners.ts'
import { isAlone, servedListeners } from '../../config/node-roles.ts'
import { usersOf } from '../../config/users.ts'
import { readConfigFile } from '../../env/node/disk/config-file.ts'
import { NotYet, until } from '../../env/until.ts'
import { type Acl, aclKey, WILDCARD } from '../../security/acls/acl.ts'
import { ANONYMOUS, parsePrincipal } from '../../security/principal.ts'
import { jaasPasswords } from '../../security/sasl/configured-jaas.ts'
import type { DeclaredAcl } from './acls.ts'
import { failingAt } from './init-error.ts'
import type { Reporter } from './reporter.ts'
import type { Target } from './target.ts'

/** The warnings about unknown users, beyond which a typing mistake is not the likely cause. */
const MAX_WARNINGS = 20
/** The filters of one request. The controller compares each with all ACLs. */
const FILTERS = 100

/** Stores the ACLs of a file, and of its later versions while the broker runs. */
export class AclLoads {
  /** The ACLs of the versions that were loaded, by their keys. A reset does not delete them. */
  readonly #loaded = new Map<string, Acl>()
  readonly #warnings = new Set<string>()
  readonly #reporter: Reporter

  constructor(reporter: Reporter) {
    this.#reporter = reporter
  }

  /** Resolves when the target's metadata has these ACLs, and none that the file has lost. */
  async load(client: KafkaClient, target: Target, declared: readonly DeclaredAcl[]): Promise<void> {
    const { metadata } = target.broker
    const [first] = declared
    if (first === undefined && this.#loaded.size === 0) return
    const wanted = new Map(declared.map(({ acl }) => [aclKey(acl), acl]))
    const dropped = new Map([...this.#loaded].filter(([key]) => !wanted.has(key)))
    const storedKeys = () => new Set([...metadata.current.acls.values()].map(aclKey))
    const stored = storedKeys()
    // A rule that denies comes first, so that no client is allowed too much for a moment.
    const missing = [...wanted]
      .flatMap(([key, acl]) => (stored.has(key) ? [] : acl))
      .sort((one, other) => one.permissionType - other.permissionType)
    for (const [key, acl] of wanted) this.#loaded.set(key, acl)
    await failingAt(`${first?.place ?? 'acls'}: cannot store the ACLs`, async () => {
      for (const some of slices(missing, MAX_CHANGES_PER_REQUEST)) await createAcls(client, some)
      for (const some of slices([...dropped.values()], FILTERS)) await deleteAcls(client, some)
      await until(client.world.clock, client.settings.timeoutMs, () => {
        const now = storedKeys()
        const isThere = (key: string) => now.has(key)
        const isDone = [...wanted.keys()].every(isThere) && ![...dropped.keys()].some(isThere)
        return isDone || new NotYet('this node does not have them')
      })
    })
    for (const key of dropped.keys()) this.#loaded.delete(key)
    this.#warnOfUnknownUsers(target, declared)
  }

  #warnOfUnknownUsers(target: Target, declared: readonly DeclaredAcl[]): void {
    const users = allUsersOf(target)
    if (users === undefined) return
    const named = new Set([WILDCARD, ANONYMOUS.name])
    let warnings = 0
    for (const { acl, place } of declared) {
      const name = parsePrincipal(acl.principal)?.name ?? WILDCARD
      if (users.has(name) || named.has(name)) continue
      named.add(name)
      this.#warn(`${place}: the broker has no user ${name}${didYouMean(name, users)}`)
      if (++warnings === MAX_WARNINGS) return
    }
  }

  /** Warns once, although each reset loads the ACLs. */
  #warn(text: string): void {
    if (!this.#warnings.has(text)) this.#reporter.warn(text)
    this.#warnings.add(text)
  }
}

/** Returns undefined if a certificate, a token or another node's settings may name any user. */
function allUsersOf({ broker: { config, metadata }, access }: Target): Set<string> | undefined {
  if (!isAlone(config) && !('world' in access)) return undefined
  const users = new Set([...metadata.current.scramCredentials.values()].map(({ name }) => name))
  for (const { name: own, lender, securityProtocol } of servedListeners(config).ofClients) {
    const listener = lender?.name ?? own
    const asksForCertificate = config.getFor(listener, 'ssl.client.auth') !== 'none'
    if (usesTls(securityProtocol) && asksForCertificate) return undefined
    const mechanisms = config.getFor(listener, 'sasl.enabled.mechanisms')
    if (mechanisms.some((name) => name.toUpperCase() === 'OAUTHBEARER')) return undefined
    for (const name of usersOf(config.getFor(listener, 'ottla.sasl.users')).keys()) users.add(name)
    if (!usesSasl(securityProtocol)) continue
    const passwords = jaasPasswords({ config, listener, readFile: readConfigFile })
    for (const name of passwords.keys()) users.add(name)
  }
  return users
}

function* slices<Item>(items: readonly Item[], length: number): Generator<Item[]> {
  for (let at = 0; at < items.length; at += length) yield items.slice(at, at + length)
}
