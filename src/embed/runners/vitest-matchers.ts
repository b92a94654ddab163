// The types of `ottla/matchers` for ES modules. Only such a module can extend the types of Vitest.
import type { BrokerMatchers } from './matchers.ts'

export * from './matchers.ts'

declare module 'vitest' {
  // Without type parameters, since Vitest 4 and 5 have different ones.
  interface Matchers extends BrokerMatchers {}
}
