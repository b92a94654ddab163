import { ToolFailure } from '../tool-failure.ts'

export const NO_SUCH_KEY = 3
export const CONFLICT = 4

/** A failure that scripts must be able to tell from others. */
export class FailureWithCode extends ToolFailure {
  readonly exitCode: number

  constructor(message: string, exitCode: number) {
    super(message)
    this.exitCode = exitCode
  }
}
