import { canonicalAddress } from '../../base/ip-address.ts'
import { didYouMean } from '../../base/nearest.ts'
import {
  type Acl,
  CLUSTER_NAME,
  OPERATIONS_ON,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../security/acls/acl.ts'
import { mistakeInAcl } from '../../security/acls/acl-mistakes.ts'
import type { AclFields } from './fields.ts'
import type { Path, YamlFile } from './yaml-file.ts'

export interface DeclaredAcl {
  readonly acl: Acl
  readonly place: string
}

/** An item's lists multiply. This is five times what a broker stores by default. */
const MAX_ACLS = 100_000
/** The controller refuses longer names. */
const MAX_NAME_LENGTH = 4_096
const USER = 'User:'

const RESOURCES = [
  ['topic', ResourceType.TOPIC],
  ['group', ResourceType.GROUP],
  ['transactional-id', ResourceType.TRANSACTIONAL_ID],
] as const

const OPERATIONS = new Map(
  Object.entries(Operation)
    .filter(([, code]) => code !== Operation.ANY)
    .map(([name, code]) => [name.toLowerCase().replaceAll('_', '-'), code]),
)

/** A text of an item, which stands alone or in a list. */
interface Word {
  readonly text: string
  readonly refuse: (reason: string) => never
}

/** Returns the ACLs that the items of `acls` stand for. Throws `InitError`. */
export function readAcls(items: readonly AclFields[], yaml: YamlFile): DeclaredAcl[] {
  const declared: DeclaredAcl[] = []
  for (const [at, fields] of items.entries()) {
    const path = ['acls', at]
    const place = yaml.placeOf(path)
    for (const acl of aclsOf(fields, path, yaml)) {
      if (declared.push({ acl, place }) <= MAX_ACLS) continue
      yaml.refuse(path, `the file has more than ${MAX_ACLS} ACLs`)
    }
  }
  return declared
}

/** Yields an ACL for each user, host, resource, and operation that the resource has. */
function* aclsOf(fields: AclFields, path: Path, yaml: YamlFile): Generator<Acl> {
  const wordsOf = (key: Exclude<keyof AclFields, 'cluster'>, otherwise: string[] = []) => {
    const texts = [fields[key] ?? otherwise].flat()
    if (texts.length > MAX_ACLS) yaml.refuse(path, `the file has more than ${MAX_ACLS} ACLs`)
    return texts.map((text, at): Word => {
      const refuse = (reason: string) => yaml.refuse([...path, key, at], reason)
      if (text === '') refuse(`${key} is empty`)
      if (text.length > MAX_NAME_LENGTH)
        refuse(`${key} has more than ${MAX_NAME_LENGTH} characters`)
      return { text, refuse }
    })
  }
  const users = (['allow', 'deny'] as const).flatMap((key) => {
    const permissionType = key === 'allow' ? Permission.ALLOW : Permission.DENY
    return wordsOf(key).map((word) => ({ principal: principalOf(word), permissionType }))
  })
  if (users.length === 0) yaml.refuse(path, 'an ACL needs the key allow or deny')
  const hosts = wordsOf('host', [WILDCARD]).map(hostOf)
  const kinds = [
    ...RESOURCES.map(([key, type]) => {
      return { key, type, patterns: wordsOf(key).map((word) => patternOf(word, type)) }
    }),
    {
      key: 'cluster',
      type: ResourceType.CLUSTER,
      patterns: fields.cluster
        ? [{ resourceName: CLUSTER_NAME, patternType: PatternType.LITERAL }]
        : [],
    },
  ].filter(({ patterns }) => patterns.length > 0)
  if (kinds.length === 0) {
    yaml.refuse(path, 'an ACL needs one of the keys topic, group, transactional-id and cluster')
  }
  const operations = wordsOf('operation', ['all']).map((word) => {
    const operation = operationOf(word)
    if (kinds.some(({ type }) => has(type, operation))) return operation
    return word.refuse(
      `${word.text} is no operation on a ${kinds.map(({ key }) => key).join(' or ')}`,
    )
  })
  for (const { key, type: resourceType, patterns } of kinds) {
    const own = operations.filter((operation) => has(resourceType, operation))
    if (own.length === 0) {
      const names = [...OPERATIONS].flatMap(([name, code]) => (has(resourceType, code) ? name : []))
      yaml.refuse([...path, key], `a ${key} has none of these operations, only ${names.join(', ')}`)
    }
    for (const pattern of patterns) {
      for (const operation of own) {
        for (const host of hosts) {
          for (const user of users) yield { resourceType, operation, host, ...pattern, ...user }
        }
      }
    }
  }
}

function has(resourceType: keyof typeof OPERATIONS_ON, operation: Operation): boolean {
  return operation === Operation.ALL || OPERATIONS_ON[resourceType].includes(operation)
}

/** Takes `describe-configs`, `DescribeConfigs` and similar spellings, as `ottla acl` does. */
function operationOf({ text, refuse }: Word): Operation {
  const plain = (name: string) => name.replaceAll(/[ _-]/g, '').toLowerCase()
  const found = [...OPERATIONS].find(([name]) => plain(name) === plain(text))
  if (found !== undefined) return found[1]
  const names = [...OPERATIONS.keys()]
  const hint = didYouMean(text.toLowerCase(), names, `; give one or a list of ${names.join(', ')}`)
  return refuse(`unknown operation ${text}${hint}`)
}

function principalOf(word: Word): string {
  const principal = word.text.includes(':') ? word.text : USER + word.text.trim()
  return checked({ principal }, word).principal
}

function hostOf(word: Word): string {
  return checked({ host: canonicalAddress(word.text) ?? word.text }, word).host
}

function patternOf(word: Word, resourceType: number) {
  const { text } = word
  const isPrefix = text.endsWith(WILDCARD) && text !== WILDCARD
  const resourceName = isPrefix ? text.slice(0, -1) : text
  const patternType = isPrefix ? PatternType.PREFIXED : PatternType.LITERAL
  return checked({ resourceType, resourceName, patternType }, word)
}

function checked<Fields extends Partial<Acl>>(fields: Fields, { refuse }: Word): Fields {
  const mistake = mistakeInAcl(fields)
  return mistake === undefined ? fields : refuse(mistake)
}
