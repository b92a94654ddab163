/** Emits a process warning. Programs that embed the broker have a silent logger by default. */
export function warn(message: string): void {
  process.emitWarning(message, 'OttlaWarning')
}
