import { type JsonPart, layOutJson } from '../json-layout.ts'

/** Returns JSON with one member per line, and any other text as it is. */
export function jsonParts(text: string): readonly JsonPart[] {
  return isStructure(text) ? layOutJson(text) : [{ text }]
}

function isStructure(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
