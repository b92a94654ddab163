const NAME = 'OttlaWarning'

/** Emits a process warning. Programs that embed the broker have a silent logger by default. */
export function warn(message: string): void {
  process.emitWarning(message, NAME)
}

/** Calls `heard` with each message that this process gives to `warn`. */
export function onWarning(heard: (message: string) => void): void {
  process.on('warning', ({ name, message }) => name === NAME && heard(message))
}
