import { describePairs } from './pairs.ts'

describePairs(/^ottla cluster/)
