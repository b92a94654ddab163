/**
 * Returns the message of an error, without the code and the path that Node adds if a file cannot be
 * used: the sentences that contain it name the file themselves.
 */
export function errorText(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return /^E[A-Z0-9]+: (.+), \w+(?: '.*)?$/s.exec(message)?.[1] ?? message
}
