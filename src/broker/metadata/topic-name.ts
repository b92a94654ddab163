export const MAX_TOPIC_NAME_LENGTH = 249

/** Returns the reason why a topic cannot have this name, or undefined if it can. */
export function refuseTopicName(name: string): string | undefined {
  if (name === '') return 'a topic name must not be empty'
  if (name === '.' || name === '..') return 'a topic name must not be "." or ".."'
  if (name.length > MAX_TOPIC_NAME_LENGTH)
    return `a topic name has at most ${MAX_TOPIC_NAME_LENGTH} characters`
  return /^[a-zA-Z0-9._-]+$/.test(name)
    ? undefined
    : 'a topic name consists of the letters a-z and A-Z, digits, ".", "_" and "-"'
}
