import { join } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { newArtefactFolder, writeArtefact } from '../../env/node/disk/artefact.ts'
import type { ChaosEvent } from '../contract/chaos-report.ts'

const NAME = 'events.jsonl'

/** The file that has the events of a failed run, one in each line. It outlives the process. */
export class EventFile {
  #folder: string | undefined

  /** Writes the file, and returns the sentence that names it. */
  write(events: readonly ChaosEvent[]): string {
    try {
      this.#folder ??= newArtefactFolder('ottla-chaos-')
      writeArtefact(
        this.#folder,
        NAME,
        events.map((event) => `${JSON.stringify(event)}\n`).join(''),
      )
      return `All events are in ${join(this.#folder, NAME)}`
    } catch (error) {
      return `The file with all events cannot be written: ${errorText(error)}`
    }
  }
}
