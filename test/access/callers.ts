/**
 * What an operation needs. All but `cluster`, `schemas` and `super` are about the target.
 *
 * | right | stands for |
 * | --- | --- |
 * | `open` | nothing, not even a login |
 * | `login` | a login |
 * | `list` | a login, and the answer has the names of what the caller may see |
 * | `describe`, `read` | DESCRIBE or READ on the topic |
 * | `topic` | any other operation on the topic, such as WRITE or DELETE |
 * | `own` | WRITE on the topic of MQTT, for an MQTT topic that a confined user has |
 * | `group` | DESCRIBE or READ on the group |
 * | `manage` | any other operation on the group, or one on a transactional id |
 * | `schemas` | READ on the topic with the schemas |
 * | `cluster` | an operation on the cluster, except CLUSTER_ACTION |
 * | `super` | CLUSTER_ACTION, or to be the user who has made the target |
 * | `node` | to be a node of the cluster, which no caller is |
 */
export type Right =
  | 'open'
  | 'login'
  | 'list'
  | 'describe'
  | 'read'
  | 'topic'
  | 'own'
  | 'group'
  | 'manage'
  | 'schemas'
  | 'cluster'
  | 'super'
  | 'node'

export type Needs = Right | `${Right} ${Right}` | `${Right} ${Right} ${Right}`

export interface Caller {
  readonly title: string
  /** Undefined for no login. */
  readonly user: string | undefined
  readonly has: readonly Right[]
  /** How the name of the topic that it aims at begins. Callers with the same one share it. */
  readonly aim: string
  /** What a browser adds for a page of another site. */
  readonly browser?: Readonly<Record<string, string>>
}

/** In the names of all that is not a device's. Users without ACLs for it must never see it. */
export const PRIVATE = 'orders'
/** The value of the record in each topic. */
export const SECRET = 'top-secret-1'
/** Begins the names of the Kafka topics that have the messages of MQTT. */
export const OF_DEVICES = 'mqtt'

const USER: Right[] = ['open', 'login', 'list']
const READER: Right[] = [...USER, 'describe', 'read', 'group', 'schemas']
const WILDCARD: Right[] = [...READER, 'topic', 'own', 'manage']
/** Of a topic that ACLs cover, and that is kept from the user all the same. */
const BARRED: Right[] = [...USER, 'group', 'manage']

const IMAGE = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }
const SCRIPT = { origin: 'https://other.test' }

/** The super user comes last, and so shows that the first ones have left their target whole. */
export const CALLERS: readonly Caller[] = [
  { title: 'nobody', user: undefined, has: ['open'], aim: PRIVATE },
  { title: 'a deleted user', user: 'deleted', has: ['open'], aim: PRIVATE },
  // The browser adds the password that it remembers.
  { title: 'a foreign script', user: 'admin', has: [], aim: PRIVATE, browser: SCRIPT },
  { title: 'a foreign image', user: 'admin', has: [], aim: PRIVATE, browser: IMAGE },
  { title: 'a user without ACLs', user: 'stranger', has: USER, aim: PRIVATE },
  {
    title: 'a confined device',
    user: 'device',
    has: [...BARRED, 'describe', 'own'],
    aim: OF_DEVICES,
  },
  { title: 'READ on *', user: 'reader', has: READER, aim: `${PRIVATE}-all` },
  { title: 'ALL on *', user: 'wildcard', has: WILDCARD, aim: `${PRIVATE}-all` },
  {
    title: 'ALL on *, at a topic of services',
    user: 'wildcard',
    has: [...BARRED, 'schemas'],
    aim: `_ottla_${PRIVATE}-own`,
  },
  {
    title: 'ALL on * and rights on the cluster, at a topic of services',
    user: 'operator',
    has: [...BARRED, 'schemas', 'cluster'],
    aim: `_ottla_${PRIVATE}-own`,
  },
  {
    title: 'a super user',
    user: 'admin',
    has: [...WILDCARD, 'cluster', 'super'],
    aim: PRIVATE,
  },
]

export function passwordOf(user: string): string {
  return `${user}-password`
}

export function basic(user: string): string {
  return `Basic ${Buffer.from(`${user}:${passwordOf(user)}`).toString('base64')}`
}
