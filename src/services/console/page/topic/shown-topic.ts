import { createContext } from 'preact'
import { useContext, useState } from 'preact/hooks'

export const ShownTopicId = createContext<string | undefined>(undefined)

/**
 * For a dialog: returns a function that adds to a path the id that the topic had when the dialog
 * was opened. The server then refuses to change a later topic of the same name.
 */
export function useShownTopic(): (path: string) => string {
  const [topicId] = useState(useContext(ShownTopicId))
  return (path) => withTopicId(path, topicId)
}

export function withTopicId(path: string, topicId: string | undefined): string {
  if (!topicId) return path
  return `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams({ topicId })}`
}
