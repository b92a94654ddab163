import type { Noun } from './command.ts'

export const command: Noun = { examples: [], commands: {} }
