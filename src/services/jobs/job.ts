import { isObject, type Json, type JsonObject, parsedJson } from '../../base/json/json.ts'
import type { Ownership, StoredUser } from '../owners.ts'
import type { Resources } from './rights.ts'

/** Work that the cluster keeps running. docs/formats/query-format.md has its stored form. */
export interface Job extends Resources, Pick<Ownership, 'editors'> {
  /** Tells this job from an earlier or later one of the same name. */
  readonly id: string
  readonly name: string
  /** The state that the user wants. A `deleted` job stays until its worker and state are gone. */
  readonly wanted: (typeof WANTED)[number]
  /** Grows with each change of `wanted`, and with each restart by a user. */
  readonly generation: number
  /** The first generation whose notices are handed on. The default is the present one. */
  readonly noticesFrom?: number
  /** The generation with which a user has last accepted the notices that each worker finds again. */
  readonly acceptedIn?: number
  /** The job's owner, or null for a job of standalone workers, which uses their login. */
  readonly creator: StoredUser | null
  readonly createdAt: number
  readonly changedAt: number
  /** The data that the job's kind needs to run it, such as a script or a config. */
  readonly definition: JsonObject
}

/** The status of a job, as the node that runs it reports it. */
export interface Status {
  /** The generation of the job that this status is about. */
  readonly generation: number
  readonly state: (typeof STATES)[number]
  /** The id of the node, or the name of a worker without a broker. */
  readonly node: number | string | null
  readonly pid: number | null
  /** How often the job's worker was started again after a failure. */
  readonly restarts: number
  readonly lastError: { readonly message: string; readonly time: number } | null
  /** The `choices` of that error. */
  readonly choices?: readonly string[]
  /** The last report of a worker. */
  readonly progress: JsonObject
  readonly time: number
}

/** Thrown for a damaged or newer record. The message completes "it cannot be read: …". */
export class UnreadableRecord extends Error {
  override readonly name = 'UnreadableRecord'
}

/** An unchanged status is stored again this often, to show that its node is alive. */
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
  noticesFrom: (value) => value === undefined || isNumber(value),
  acceptedIn: (value) => value === undefined || isNumber(value),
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
  choices: (value) => value === undefined || isTexts(value),
  progress: isObject,
  time: isNumber,
}

export function ownershipOf({ creator, editors }: Pick<Job, 'creator' | 'editors'>): Ownership {
  return { owner: creator, editors }
}

export function serializeJob(value: Job | Status): string {
  return JSON.stringify({ version: VERSION, ...value })
}

export function readJob(text: string): Job {
  return read(text, JOB)
}

export function readStatus(text: string): Status {
  return read(text, STATUS)
}

/** Parses a record, or throws `UnreadableRecord`. Unknown fields are kept for later writes. */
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
  // The cast is safe, since each field has passed its check.
  return fields as Shape
}

/** True if a node holds the job. That includes a failed job, which the next node retries. */
export function isActive({ state }: Status): boolean {
  return state !== 'stopped' && state !== 'finished'
}
