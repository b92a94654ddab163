import { Slots } from '../../http/slots.ts'

const MAX_EXPORTS = 8
const MAX_EXPORTS_OF_ONE = 2

/** Limits the exports and analyses in progress, each of which keeps a processor busy. */
export class ExportSlots extends Slots {
  constructor() {
    super('exports and analyses', MAX_EXPORTS, MAX_EXPORTS_OF_ONE)
  }
}
