import { isObject, type Json } from '../../../../src/base/json/json.ts'

type Path = readonly (string | number)[]

/** Changes the member, at any depth, that `index` chooses. Undefined removes it. */
export function withOneChange(
  json: Json,
  index: number,
  change: (old: Json, path: Path) => Json | undefined,
): Json | undefined {
  const paths = pathsIn(json)
  const path = paths[index % paths.length] ?? []
  return changed(json, path, (old) => change(old, path))
}

function pathsIn(json: Json, path: Path = []): readonly Path[] {
  const entries = Array.isArray(json)
    ? [...json.entries()]
    : isObject(json)
      ? Object.entries(json)
      : []
  return entries.flatMap(([key, each]) => [[...path, key], ...pathsIn(each, [...path, key])])
}

function changed(
  json: Json,
  [key, ...rest]: Path,
  change: (old: Json) => Json | undefined,
): Json | undefined {
  if (key === undefined) return change(json)
  const entries: [string | number, Json][] = Array.isArray(json)
    ? [...json.entries()]
    : Object.entries(json ?? {})
  const kept = entries.flatMap(([own, each]) => {
    const next = own === key ? changed(each, rest, change) : each
    return next === undefined ? [] : [[own, next] as const]
  })
  return Array.isArray(json) ? kept.map(([, each]) => each) : Object.fromEntries(kept)
}
