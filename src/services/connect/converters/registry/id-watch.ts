import { keepNewest } from '../../../../base/keep-newest.ts'
import type { Clock } from '../../../../env/env.ts'
import { type ReferencedSchema, SCHEMA_TYPES } from '../../../schemas/formats/format.ts'

const INTERVAL_MS = 10_000
/** A round asks for the highest id, which a restore loses first, and for this many in turn. */
const IDS_PER_ROUND = 10
const MAX_IDS = 10_000

export interface RegisteredSchema {
  readonly id: number
  readonly schemaType: string
  readonly schema: string
  readonly references: readonly ReferencedSchema[]
}

/** The registry lacks a `missing` id. A `replaced` one no longer stands for its schema. */
export type Loss = 'missing' | 'replaced'

/** Resolves to undefined if the registry lacks the id. */
type LookUp = () => Promise<RegisteredSchema | undefined>

interface Used {
  readonly id: number
  readonly lookUp: LookUp
  /** Undefined until the registry has told it. */
  schema: RegisteredSchema | undefined
  isMissing: boolean
}

/** Notices a registry that loses the ids which a converter has cached, as after a restore. */
export class IdWatch {
  readonly #clock: Clock
  readonly #signal: AbortSignal
  readonly #onLoss: (id: number, loss: Loss) => void
  /** By its id what is read, and by its subject what is written. The next to check comes first. */
  readonly #used = new Map<number | string, Used>()

  constructor(clock: Clock, signal: AbortSignal, onLoss: (id: number, loss: Loss) => void) {
    this.#clock = clock
    this.#signal = signal
    this.#onLoss = onLoss
    this.#checkLater()
  }

  /** Without `schema`, it is looked up now, since a registry may store it in another form. */
  use(key: number | string, id: number, lookUp: LookUp, schema?: RegisteredSchema): void {
    const former = this.#used.get(key)
    if (former?.id === id) return
    if (former?.isMissing) this.#onLoss(former.id, 'replaced')
    const used = { id, lookUp, schema, isMissing: false }
    keepNewest(this.#used.set(key, used), MAX_IDS)
    if (schema === undefined) void Promise.allSettled([this.#check(key, used)])
  }

  #checkLater(): void {
    this.#clock.after(INTERVAL_MS, async () => {
      if (this.#signal.aborted) return
      const all = [...this.#used]
      const highest = Math.max(...all.map(([, { id }]) => id))
      const due = all.filter(([, { id }], at) => at < IDS_PER_ROUND || id === highest)
      // An outage or a lack of rights harms no task that has the schemas which it needs.
      const check = ([key, used]: (typeof all)[number]) => this.#check(key, used).catch(() => false)
      let isAmiss = false
      for (const each of due) isAmiss = (await check(each)) || isAmiss
      for (const each of isAmiss ? all : []) if (!due.includes(each)) await check(each)
      this.#checkLater()
    })
  }

  /** Resolves to whether it has found a new loss. */
  async #check(key: number | string, used: Used): Promise<boolean> {
    if (this.#used.get(key) !== used) return false
    this.#used.delete(key)
    this.#used.set(key, used)
    const found = await used.lookUp()
    if (found === undefined) {
      if (used.isMissing || used.schema === undefined) return false
      used.isMissing = true
      this.#onLoss(used.id, 'missing')
      return true
    }
    used.isMissing = false
    const isReplaced = used.schema !== undefined && !(await isSame(used.schema, found))
    used.schema = found
    if (isReplaced) this.#onLoss(used.id, 'replaced')
    return isReplaced
  }
}

/** Another version or another server of a registry may spell the same schema in another way. */
async function isSame(one: RegisteredSchema, other: RegisteredSchema): Promise<boolean> {
  if (one.schema === other.schema) return true
  const { formatOf } = await import('../../../schemas/formats/formats.ts')
  const normalized = ({ schemaType, schema, references }: RegisteredSchema) => {
    const type = SCHEMA_TYPES.find((each) => each === schemaType)
    return type && formatOf(type).parse(schema, references, { isLenient: true }).normalized
  }
  try {
    return normalized(one) === normalized(other)
  } catch {
    return false
  }
}
