import { jsonParts } from './json-parts.ts'

/** Shows JSON with one member per line, and any other text as it is. */
export function Json({ text }: { readonly text: string }) {
  const parts = jsonParts(text).map((part) =>
    part.kind === undefined ? part.text : <span class={part.kind}>{part.text}</span>,
  )
  return <>{parts}</>
}
