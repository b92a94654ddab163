export type Json = null | boolean | number | string | readonly Json[] | JsonObject

export type JsonObject = { readonly [key: string]: Json }

/**
 * Deeper values are refused, long before they could exhaust the stack of those who walk through
 * them.
 */
export const MAX_NESTED = 300

/** Undefined if the text is not valid JSON, or is nested too deeply. */
export function parsedJson(text: string): Json | undefined {
  try {
    const json: Json = JSON.parse(text)
    return isDeeper(json, MAX_NESTED) ? undefined : json
  } catch {
    return undefined
  }
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isDeeper(json: Json, levels: number): boolean {
  if (typeof json !== 'object' || json === null) return false
  return levels === 0 || Object.values(json).some((each) => isDeeper(each, levels - 1))
}

const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/
const STRINGS_AND_SPACES = new RegExp(`${STRING.source}|\\s+`, 'g')

/**
 * Valid JSON without layout, and with the shortest form of each string. Numbers and the order of
 * keys remain.
 */
export function withoutLayout(text: string): string {
  return text.replace(STRINGS_AND_SPACES, (token) => {
    if (!token.startsWith('"')) return ''
    return token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token
  })
}
