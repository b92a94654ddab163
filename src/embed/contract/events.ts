import type { BrokerEvents } from './contract.ts'

type Listeners = {
  readonly [Name in keyof BrokerEvents]: Set<(event: BrokerEvents[Name]) => void>
}

/** Typed event listeners, called in the order of registration. */
export class Events {
  readonly #listeners: Listeners = {
    topicCreated: new Set(),
    topicDeleted: new Set(),
    failed: new Set(),
    closed: new Set(),
  }

  on<Name extends keyof BrokerEvents>(
    name: Name,
    listener: (event: BrokerEvents[Name]) => void,
  ): () => void {
    // The listener is wrapped, since the same function may be registered twice.
    const own = (event: BrokerEvents[Name]) => listener(event)
    this.#listeners[name].add(own)
    return () => this.#listeners[name].delete(own)
  }

  emit<Name extends keyof BrokerEvents>(name: Name, event: BrokerEvents[Name]): void {
    for (const listener of this.#listeners[name]) listener(event)
  }
}
