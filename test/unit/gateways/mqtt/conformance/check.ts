import type { Stage } from '../stage.ts'

/** By the names that docs/internals/mqtt-conformance.md uses, which also says for which versions. */
export type Checks = Readonly<Record<string, (stage: Stage) => Promise<void>>>
