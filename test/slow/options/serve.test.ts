import { describePairs } from './pairs.ts'

describePairs(/^ottla serve|image/)
