import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Command } from '../runner/command.ts'
import { compatFolder, python } from '../runner/toolchains.ts'

export const PARTITIONS = [0, 1, 2, 3, 4, 5]

/** A line that client.py prints. */
type Report = { readonly at: number } & (
  | { readonly event: 'assigned' | 'revoked' | 'lost'; readonly partitions: readonly number[] }
  | { readonly event: 'written'; readonly partition: number; readonly value: number }
  | {
      readonly event: 'read'
      readonly partition: number
      readonly offset: number
      readonly value: number
    }
  | { readonly event: 'error'; readonly name: string }
  | { readonly event: 'closing' }
)

interface Ownership {
  readonly partition: number
  readonly member: string
  readonly from: number
  to: number
}

/** A process of client.py. */
export class Application {
  readonly name: string
  readonly command: Command
  readonly errors: string[] = []
  /**
   * The times in which it owned partitions. Lost partitions are left out: a member learns of a loss
   * only after the coordinator may have given them away.
   */
  readonly ownerships = new Set<Ownership>()
  readonly owned = new Map<number, Ownership>()
  readonly callbacks = { assigned: 0, revoked: 0, lost: 0 }
  #closingAt = Number.POSITIVE_INFINITY

  constructor(address: string, name: string, words: readonly string[], take: (r: Report) => void) {
    this.name = name
    const script = join(compatFolder, 'busy/client.py')
    this.command = new Command(python(), [script, address, name, ...words], { keepsInput: true })
    createInterface({ input: this.command.child.stdout! }).on('line', (line) => {
      const report: Report = JSON.parse(line)
      this.#note(report)
      take(report)
    })
  }

  /** Lets it flush its records or leave its group, without waiting for that. */
  close(): void {
    this.command.child.stdin?.end()
  }

  get isRunning(): boolean {
    const { exitCode, signalCode } = this.command.child
    if (exitCode === null && signalCode === null) return true
    if (exitCode === 0) return false
    throw new Error(`${this.name} has failed: ${this.command.complaints.slice(-1_000)}`)
  }

  #note(report: Report): void {
    if (report.event === 'error') this.errors.push(report.name)
    if (report.event === 'closing') {
      this.#closingAt = report.at
      for (const ownership of this.owned.values()) ownership.to = report.at
    }
    if (!('partitions' in report)) return
    this.callbacks[report.event]++
    for (const partition of report.partitions) {
      const held = this.owned.get(partition)
      if (report.event === 'assigned') {
        const ownership = { partition, member: this.name, from: report.at, to: this.#closingAt }
        this.owned.set(partition, ownership)
        if (report.at < this.#closingAt) this.ownerships.add(ownership)
      } else if (held !== undefined) {
        this.owned.delete(partition)
        held.to = Math.min(held.to, report.at)
        if (report.event === 'lost') this.ownerships.delete(held)
      }
    }
  }
}

/** A consumer group whose members copy or read a topic. */
export class Group {
  readonly name: string
  readonly protocol: 'classic' | 'consumer'
  readonly members: Application[] = []
  /** Includes the members that have left. */
  readonly all: Application[] = []
  /** For each partition, the values that members have read at each offset. */
  readonly #read = PARTITIONS.map(() => new Map<number, Set<number>>())
  /** For each partition, the highest value that a member has read. */
  readonly highest = PARTITIONS.map(() => -1)
  readonly #address: string
  readonly #words: readonly string[]

  constructor(address: string, role: 'copy' | 'read', protocol: Group['protocol']) {
    this.name = `${role}-${protocol}`
    this.protocol = protocol
    this.#address = address
    const copies = `copies-${protocol}`
    this.#words =
      role === 'copy'
        ? [role, 'numbers', this.name, protocol, copies]
        : [role, copies, this.name, protocol]
  }

  /** Starts new members, or closes the oldest ones. */
  resize(size: number): void {
    while (this.members.length > size) this.members.shift()?.close()
    while (this.members.length < size) {
      const name = `${this.name}-${this.all.length}`
      const member = new Application(this.#address, name, this.#words, (report) => {
        if (report.event !== 'read') return
        const { partition, offset, value } = report
        this.#read[partition]!.getOrInsertComputed(offset, () => new Set()).add(value)
        this.highest[partition] = Math.max(this.highest[partition]!, value)
      })
      this.members.push(member)
      this.all.push(member)
    }
  }

  get hasLeavingMember(): boolean {
    return this.all.some((member) => member.isRunning && !this.members.includes(member))
  }

  get hasFreePartition(): boolean {
    return PARTITIONS.some((partition) => !this.members.some(({ owned }) => owned.has(partition)))
  }

  /** True if the members have equal shares, which all default assignors give them. */
  get isBalanced(): boolean {
    const share = PARTITIONS.length / this.members.length
    return !this.hasFreePartition && this.members.every(({ owned }) => owned.size === share)
  }

  count(callback: 'assigned' | 'revoked' | 'lost'): number {
    return this.all.reduce((sum, { callbacks }) => sum + callbacks[callback], 0)
  }

  /** Describes each time that two members owned the same partition. */
  get overlaps(): string[] {
    const all = this.all.flatMap(({ ownerships }) => [...ownerships])
    return all.flatMap((a) =>
      all
        .filter((b) => b.partition === a.partition && a.from < b.from && b.from < a.to)
        .map((b) => `${b.member} got partition ${b.partition} while ${a.member} owned it`),
    )
  }

  /**
   * Describes each place where the numbers that were read do not count up by one. Members may read
   * an offset again after a rebalance, but it must have the same value.
   */
  get mistakes(): string[] {
    return this.#read.flatMap((offsets, partition) => {
      const values = [...offsets].sort(([a], [b]) => a - b).flatMap(([, seen]) => [...seen])
      return values.flatMap((value, index) => {
        const previous = values[index - 1] ?? -1
        if (value === previous + 1) return []
        return [`${this.name} read ${value} after ${previous} in partition ${partition}`]
      })
    })
  }

  toString(): string {
    const owners = this.members.map(({ name, owned }) => `${name} owns [${[...owned.keys()]}]`)
    const errors = new Set(this.members.flatMap((member) => member.errors))
    return [`${this.name} is at ${this.highest}`, ...owners, ...errors].join('; ')
  }
}
