import { NameMap } from '../../../base/name-map.ts'
import type {
  SessionRecord,
  StoredInFlight,
  StoredSubscription,
  StoredWill,
} from './session-record.ts'
import { decode, encode } from './topic.ts'

const SUBSCRIPTION = 's/'
const WILL = 'w'
/** Packets are stored in groups of these sizes, as a record each would cost more than it saves. */
const FLIGHTS_OF_PART = 16
const PACKET_IDS_OF_PART = 256

/** One record of a large session. It has exactly one of these fields. */
interface Part {
  readonly subscription?: StoredSubscription
  readonly will?: StoredWill
  readonly flights?: readonly StoredInFlight[]
  readonly unreleased?: readonly number[]
}

/** The name of a part and its new text, or undefined if the part is deleted. */
export type PartChange = readonly [name: string, text: string | undefined]

/** A large session is stored in several records, its parts. This holds their texts by name. */
export class SessionParts {
  /** The subscriptions and the will, which are compared only if they may have changed. */
  readonly #lasting = new NameMap<string>()
  readonly #ofPackets = new NameMap<string>()

  get isEmpty(): boolean {
    return this.#lasting.size + this.#ofPackets.size === 0
  }

  /** Applies a change, and returns the text that the part had before. */
  apply([name, text]: PartChange): string | undefined {
    const texts = this.#textsOf(name)
    const before = texts.get(name)
    if (text === undefined) texts.delete(name)
    else texts.set(name, text)
    return before
  }

  /**
   * Returns the changes that turn these parts into those of `record`. With `filters`, the will and
   * the subscriptions of other filters stay as they are.
   */
  changesTo(record: SessionRecord | undefined, filters?: readonly string[]): PartChange[] {
    const { will, inbound, outbound } = record ?? {}
    const wanted = new NameMap<Part | undefined>()
    const lasting = filters?.map((filter) => SUBSCRIPTION + filter) ?? this.#lasting.keys()
    for (const name of [...lasting, ...this.#ofPackets.keys()]) wanted.set(name, undefined)
    if (will !== undefined && filters === undefined) wanted.set(WILL, { will })
    for (const subscription of outbound?.subscriptions ?? []) {
      wanted.set(SUBSCRIPTION + subscription.filter, { subscription })
    }
    const ofFlight = ({ number = 0 }: StoredInFlight) => `f/${Math.floor(number / FLIGHTS_OF_PART)}`
    for (const [name, flights] of Map.groupBy(outbound?.flights ?? [], ofFlight)) {
      wanted.set(name, { flights })
    }
    const ofId = (packetId: number) => Math.floor(packetId / PACKET_IDS_OF_PART)
    for (const [index, unreleased] of Map.groupBy(inbound?.unreleased ?? [], ofId)) {
      wanted.set(`u/${index}`, { unreleased })
    }
    return [...wanted]
      .map(([name, part]): PartChange => [name, part && encode(part)])
      .filter(([name, text]) => text !== this.#textsOf(name).get(name))
  }

  /** Joins a session's own record and its parts to the whole. This reverses `withoutParts`. */
  addedTo({ inbound, outbound, ...rest }: SessionRecord): SessionRecord {
    const texts = [...this.#lasting.values(), ...this.#ofPackets.values()]
    const parts = texts.flatMap((text) => decode<Part>(text) ?? [])
    const subscriptions = parts.flatMap((part) => part.subscription ?? [])
    const unreleased = parts.flatMap((part) => part.unreleased ?? [])
    const flights = parts.flatMap((part) => part.flights ?? [])
    flights.sort((left, right) => (left.number ?? 0) - (right.number ?? 0))
    return {
      ...rest,
      will: parts.find((part) => part.will)?.will,
      inbound: inbound && { ...inbound, unreleased },
      outbound: outbound && { ...outbound, subscriptions, flights },
    }
  }

  #textsOf(name: string): NameMap<string> {
    return name === WILL || name.startsWith(SUBSCRIPTION) ? this.#lasting : this.#ofPackets
  }
}

/** Returns the filter in a part's name, or undefined if the part is no subscription. */
export function filterOfPart(name: string): string | undefined {
  return name.startsWith(SUBSCRIPTION) ? name.slice(SUBSCRIPTION.length) : undefined
}

/** Returns what stays in a large session's own record. The will's delay stays, for its timer. */
export function withoutParts({ will, inbound, outbound, ...rest }: SessionRecord): object {
  return {
    will: will && { delaySeconds: will.delaySeconds },
    inbound: inbound && { ...inbound, unreleased: [] },
    outbound: outbound && { ...outbound, subscriptions: [], flights: [] },
    ...rest,
  }
}
