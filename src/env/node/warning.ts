/** For programs that embed the broker, whose logger is silent by default. */
export function warn(message: string): void {
  process.emitWarning(message, 'OttlaWarning')
}
