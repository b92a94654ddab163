import type { Done } from '../../model/sessions.ts'

interface Slot {
  readonly done: Done
  outcome: Parameters<Done> | undefined
}

/** Acknowledges in the order of arrival, as MQTT demands, though requests end in any order. */
export class OrderedAcks {
  #slots: Slot[] = []

  /** Returns a callback to use in place of `done`, which calls `done` in its turn. */
  add(done: Done): Done {
    const slot: Slot = { done, outcome: undefined }
    this.#slots.push(slot)
    return (...outcome) => {
      slot.outcome = outcome
      for (let first = this.#slots[0]; first?.outcome !== undefined; first = this.#slots[0]) {
        this.#slots.shift()
        first.done(...first.outcome)
      }
    }
  }

  /** Drops the waiting acknowledgements without calling them. */
  clear(): void {
    this.#slots = []
  }
}
