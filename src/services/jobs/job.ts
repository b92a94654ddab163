import { isObject, type Json, type JsonObject, parsedJson } from '../../base/json/json.ts'
import type { Ownership, StoredUser } from '../owners.ts'
import type { Resources } from './rights.ts'

/** Work that the cluster keeps running. docs/formats/query-format.md has its stored form. */
export interface Job extends Resources, Pick<Ownership, 'editors'> {
  /** Tells this job from an earlier or later one of the same name. */
  readonly id: string
  readonly name: string
  /** One that is `deleted` is kept until its worker has ended and its state is removed. */
  readonly wanted: (typeof WANTED)[number]
  /** Grows with each change of `wanted`, and with each restart by a user. */
  readonly generation: number
  /**
   * Its owner. It is null for a job of workers without a broker, which has the rights of their
   * login.
   */
  readonly creator: StoredUser | null
  readonly createdAt: number
  readonly changedAt: number
  /** What its kind needs to run it. */
  readonly definition: JsonObject
}

/** What the node that has a job says of it. */
export interface Status {
  /** The generation of the job that this status is about. */
  readonly generation: number
  readonly state: (typeof STATES)[number]
  /** The id of the node, or the name of a worker without a broker. */
  readonly node: number | string | null
  readonly pid: number | null
  /** How often its worker was started again after a failure. */
  readonly restarts: number
  readonly lastError: { readonly message: string; readonly time: number } | null
  /** The last report of a worker. */
  readonly progress: JsonObject
  readonly time: number
}

/** The message completes "it cannot be read: …". */
export class UnreadableRecord extends Error {
  override readonly name = 'UnreadableRecord'
}

/** An unchanged status is stored again after this, which shows that its node is alive. */
export const RENEWAL_MS = 10_000

const VERSION = 1
const WANTED = ['running', 'stopped', 'deleted'] as const
const STATES = ['starting', 'running', 'retrying', 'failed', 'finished', 'stopped'] as const

type Checks<Shape> = { readonly [Name in keyof Shape]-?: (value: Json | undefined) => boolean }

const isText = (value: Json | undefined) => typeof value === 'string'
const isNumber = (value: Json | undefined) => typeof value === 'number'
const isTexts = (value: Json | undefined) => Array.isArray(value) && value.every(isText)
const isPrincipal = (value: Json | undefined) =>
  isObject(value) && isText(value['type']) && isText(value['name'])
const isUser = (value: Json | undefined) =>
  isObject(value) && isPrincipal(value['principal']) && isText(value['address'])

const JOB: Checks<Job> = {
  id: (value) => isText(value) && /^\w+$/.test(value),
  name: isText,
  wanted: (value) => WANTED.some((each) => each === value),
  generation: isNumber,
  creator: (value) => value === null || isUser(value),
  editors: (value) => value === undefined || (Array.isArray(value) && value.every(isUser)),
  createdAt: isNumber,
  changedAt: isNumber,
  reads: isTexts,
  writes: isTexts,
  groups: isTexts,
  commits: (value) => value === undefined || isTexts(value),
  connects: (value) => value === undefined || typeof value === 'boolean',
  definition: isObject,
}

const STATUS: Checks<Status> = {
  generation: isNumber,
  state: (value) => STATES.some((each) => each === value),
  node: (value) => value === null || isNumber(value) || isText(value),
  pid: (value) => value === null || isNumber(value),
  restarts: isNumber,
  lastError: (value) =>
    value === null || (isObject(value) && isText(value['message']) && isNumber(value['time'])),
  progress: isObject,
  time: isNumber,
}

export function ownershipOf({ creator, editors }: Pick<Job, 'creator' | 'editors'>): Ownership {
  return { owner: creator, editors }
}

export function written(value: Job | Status): string {
  return JSON.stringify({ version: VERSION, ...value })
}

/** Throws `UnreadableRecord`. */
export function readJob(text: string): Job {
  return read(text, JOB)
}

/** Throws `UnreadableRecord`. */
export function readStatus(text: string): Status {
  return read(text, STATUS)
}

/** Keeps the fields that it does not know, so that a change does not lose them. */
function read<Shape>(text: string, checks: Checks<Shape>): Shape {
  const json = parsedJson(text)
  if (!isObject(json)) throw new UnreadableRecord('it is not a JSON object')
  const { version, ...fields } = json
  if (isNumber(version) && version > VERSION) {
    throw new UnreadableRecord(`it has version ${version}, from a later release of Ottla`)
  }
  if (version !== VERSION) throw new UnreadableRecord('it has no valid version')
  for (const [name, isValid] of Object.entries<Checks<Shape>[keyof Shape]>(checks)) {
    if (!isValid(fields[name])) throw new UnreadableRecord(`its field ${name} is invalid`)
  }
  // Each field has passed its check.
  return fields as Shape
}

/** Whether a node has the job. One that has failed is tried again by the next node that gets it. */
export function isActive({ state }: Status): boolean {
  return state !== 'stopped' && state !== 'finished'
}
