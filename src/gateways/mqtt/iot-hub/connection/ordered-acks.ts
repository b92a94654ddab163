import type { Done } from '../../model/sessions.ts'

interface Slot {
  readonly done: Done
  outcome: Parameters<Done> | undefined
}

/** Telemetry and twin requests end in any order, but MQTT acknowledges in that of their arrival. */
export class OrderedAcks {
  #slots: Slot[] = []

  /** Returns what to call in place of `done`. */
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

  /** None of those that wait is called any more. */
  clear(): void {
    this.#slots = []
  }
}
