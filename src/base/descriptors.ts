/** Reports an error that says that the process, or the machine, has no free file descriptor. */
export function lacksDescriptor(error: unknown): boolean {
  const { code }: { code?: unknown } = Object(error)
  return code === 'EMFILE' || code === 'ENFILE'
}
