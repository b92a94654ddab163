import { createHash } from 'node:crypto'
import { escapeControls } from '../../base/escape-controls.ts'
import { invalid } from './status.ts'

export type Collection = 'topics' | 'subscriptions' | 'snapshots' | 'schemas'

/** `projects/PROJECT/COLLECTION/ID`, taken apart. */
export interface ResourceName {
  readonly name: string
  readonly project: string
  readonly id: string
}

export const DELETED_TOPIC = '_deleted-topic_'
export const DELETED_SCHEMA = '_deleted-schema_'

/** No Pub/Sub id may begin with `goog`, so a Kafka name with this prefix collides with none. */
const PREFIX = 'goog.'
const ID = /^(?!goog)[A-Za-z][\w.~+%-]{2,254}$/
/** Project ids are checked less strictly than by Google, since its emulator accepts any. */
const PROJECT = /^[!-.0-~]{1,100}$/
const PLAIN_PROJECT = /^[A-Za-z0-9-]+$/
const PLAIN_ID = /^[\w.-]+$/
const MAX_KAFKA_NAME = 249
const MAX_SHOWN = 400

export function parseName(collection: Collection, name: string): ResourceName {
  const [first, project = '', kind, id = '', more] = name.split('/', 5)
  const fits = first === 'projects' && kind === collection && more === undefined
  if (fits && PROJECT.test(project) && ID.test(id)) return { name, project, id }
  throw invalidName(
    name,
    `projects/PROJECT/${collection}/ID, where ID has 3 to 255 of the characters ` +
      'A-Z a-z 0-9 - _ . ~ + %, and begins with a letter but not with "goog"',
  )
}

/** Returns the project in `projects/PROJECT`. Throws `StatusError`. */
export function parseProject(name: string): string {
  const [first, project = '', more] = name.split('/', 3)
  if (first === 'projects' && more === undefined && PROJECT.test(project)) return project
  throw invalidName(name, 'projects/PROJECT')
}

export function nameOf(project: string, collection: Collection, id: string): string {
  return `projects/${project}/${collection}/${id}`
}

function invalidName(name: string, form: string): Error {
  const shown = escapeControls(name.slice(0, MAX_SHOWN))
  return invalid(`Invalid resource name given (name=${shown}). Expected ${form}.`)
}

/** Maps Pub/Sub resources to their names in Kafka: as topics, as groups, and in ACLs. */
export class Names {
  readonly defaultProject: string

  constructor(defaultProject: string) {
    this.defaultProject = defaultProject
  }

  /** Returns the bare id in the default project, else `goog.PROJECT.ID`, or else a hashed name. */
  inKafka(resource: ResourceName): string {
    const { project, id } = resource
    const isDefault = project === this.defaultProject
    const name = isDefault ? id : `${PREFIX}${project}.${id}`
    const isPlain = (isDefault || PLAIN_PROJECT.test(project)) && PLAIN_ID.test(id)
    return isPlain && name.length <= MAX_KAFKA_NAME ? name : hashedName(resource)
  }

  /** The name by which ACLs know a subscription, a snapshot or a schema. Throws `StatusError`. */
  inAcls(collection: Collection, name: string): string {
    return this.inKafka(parseName(collection, name))
  }

  /** Reverses `inKafka` for a project. Returns undefined for hashed names and other projects. */
  topicIn(project: string, kafkaTopic: string): ResourceName | undefined {
    const prefix = project === this.defaultProject ? '' : `${PREFIX}${project}.`
    const id = kafkaTopic.slice(prefix.length)
    const topic = { name: nameOf(project, 'topics', id), project, id }
    return ID.test(id) && this.inKafka(topic) === kafkaTopic ? topic : undefined
  }
}

/**
 * Returns a valid Kafka name that is unique to the resource, since no id begins with a hyphen.
 * Each `number` gives another.
 */
export function hashedName({ name, project, id }: ResourceName, number?: number): string {
  const hashed = number === undefined ? name : `${name}/${number}`
  const hash = createHash('sha256').update(hashed).digest('hex').slice(0, 24)
  const readable = id.replace(/[~+%]/g, '-').slice(0, 100)
  return `${PREFIX}${project.replace(/[^A-Za-z0-9-]/g, '_')}.-${hash}-${readable}`
}
