// Chooses the KAFKA_… variables for the nodes of `ottla run` and `ottla cluster`. They share their
// environment with applications, whose own variables may be spelled like keys of the broker.
import { isLoopback } from '../../base/loopback.ts'
import { ConfigError } from '../../config/config-error.ts'
import { listenersOf } from '../../config/listeners.ts'
import { unquote } from '../../config/settings.ts'
import { splitList } from '../../config/value.ts'
import { type BrokerVariable, brokerVariablesIn } from '../../config/variable-kinds.ts'
import { sourceOf, type Variables } from '../../config/variable-reader.ts'
import { singleConfig } from '../../launch/node-settings.ts'
import { explain } from '../failure.ts'
import type { StartFlags } from '../options.ts'
import { type Configuration, configure } from './configuration.ts'

export interface SharedEnvironment {
  readonly flags: StartFlags
  readonly variables: Variables
  readonly note: (text: string) => void
}

const FOR_CLIENTS = 'a setting of clients'
const FOR_ANOTHER = 'for another broker'

/**
 * Calls `start` with the variables that are meant for the broker, and notes which these are. If it
 * fails, calls it again without those that may be the cause. The error of a start without any is
 * thrown.
 */
export async function withBrokerVariables<T>(
  shared: SharedEnvironment,
  start: (configuration: Configuration) => Promise<T>,
): Promise<T> {
  const { flags, variables, note } = shared
  const all = brokerVariablesIn(variables)
  const own = Object.entries(variables).filter(([name]) => name.startsWith('OTTLA_'))
  const configured = (given: StartFlags, some: readonly BrokerVariable[]) => {
    const entries = [...own, ...some.map(({ name, value }) => [name, value])]
    return configure(given, variables, Object.fromEntries(entries))
  }
  let taken = all
  const leaveAside = (some: readonly BrokerVariable[], reason: string, tell = note) => {
    taken = taken.filter((variable) => !some.includes(variable))
    if (some.some(isSet)) tell(`the broker leaves aside ${namesOf(some)}: ${reason}`)
  }
  /** Whether the broker needs the TLS and SASL variables. --tls and --user bring their own keys. */
  const takesLogins = async () => {
    if (taken.some(({ kind }) => kind === 'access')) return true
    const others = taken.filter(({ kind }) => kind !== 'login')
    const { spec } = await configured({ ...flags, tls: false, users: [] }, others)
    return listenersOf(singleConfig(spec)).some(
      ({ securityProtocol }) => securityProtocol !== 'PLAINTEXT',
    )
  }

  for (const [reason, some] of unsuitable(all, shared)) leaveAside(some, reason)
  // Notes on variables that may have caused a failure are printed only if a later start succeeds.
  const suspicions: string[] = []
  for (;;) {
    try {
      const logins = taken.filter(({ kind }) => kind === 'login')
      if (logins.length > 0 && !(await takesLogins())) leaveAside(logins, FOR_CLIENTS)
      const started = await start(await configured(flags, taken))
      suspicions.forEach(note)
      if (taken.some(isSet)) note(`the broker takes ${namesOf(taken)}`)
      return started
    } catch (error) {
      const cause = explain(error)
      if (taken.length === 0 || cause === undefined) throw error
      const refusal = error instanceof ConfigError ? error : undefined
      const culprit = taken.find(({ name }) => sourceOf(name) === refusal?.source)
      if (refusal !== undefined && culprit !== undefined) {
        leaveAside(withRelated([culprit], taken), `${refusal.key} ${refusal.reason}`)
      } else {
        const suspects = withRelated(suspectsOf(refusal, taken), taken)
        leaveAside(suspects, `it failed with "${cause}"`, (text) => suspicions.push(text))
      }
    }
  }
}

/** Returns the variables that the broker ignores from the outset, grouped by the reason. */
function unsuitable(
  all: readonly BrokerVariable[],
  { flags: { command, nodeCount = 1, join } }: SharedEnvironment,
): Map<string, BrokerVariable[]> {
  const isCluster = nodeCount > 1 || command === 'cluster'
  const keepsListeners =
    !isCluster && all.every(({ key, value }) => key !== 'listeners' || isOnLoopback(value))
  const reasonFor = ({ kind, key, value }: BrokerVariable) => {
    if (kind === 'client' || (kind === 'login' && isCluster)) return FOR_CLIENTS
    if (kind === 'place' || (kind === 'identity' && isCluster)) return FOR_ANOTHER
    if (kind === 'access' && !keepsListeners) return FOR_ANOTHER
    if (!key.endsWith('.replication.factor') || join.length > 0) return undefined
    const replicas = Number(unquote(value))
    return replicas < 1 || replicas > nodeCount ? 'not a possible number of replicas' : undefined
  }
  const byReason = new Map<string, BrokerVariable[]>()
  for (const variable of all) {
    const reason = reasonFor(variable)
    if (reason !== undefined) byReason.getOrInsertComputed(reason, () => []).push(variable)
  }
  return byReason
}

function isOnLoopback(listeners: string): boolean {
  return splitList(unquote(listeners)).every((listener) =>
    isLoopback(/^[^/]*:\/\/\[?(.*?)\]?:\d+$/.exec(listener)?.[1] ?? ''),
  )
}

/** Returns the likeliest causes of a failure that names no variable. */
function suspectsOf(refusal: ConfigError | undefined, taken: readonly BrokerVariable[]) {
  const suspects = [
    taken.filter(({ key }) => refusal?.reason.includes(key)),
    taken.filter(isOfSecurity),
    taken.filter(({ kind, key }) => kind === 'identity' || key === 'create.topics'),
  ]
  return suspects.find((some) => some.length > 0) ?? taken
}

/** Adds all security variables if `some` has one: an authorizer without logins refuses all. */
function withRelated(some: readonly BrokerVariable[], taken: readonly BrokerVariable[]) {
  return taken.filter((one) => some.includes(one) || (isOfSecurity(one) && some.some(isOfSecurity)))
}

function isOfSecurity({ kind }: BrokerVariable): boolean {
  return kind === 'access' || kind === 'login'
}

function isSet({ value }: BrokerVariable): boolean {
  return value !== ''
}

function namesOf(variables: readonly BrokerVariable[]): string {
  return variables
    .filter(isSet)
    .map(({ name }) => name)
    .join(', ')
}
