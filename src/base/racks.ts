/**
 * Reports whether a partition could be in more racks: two of its replicas share one, while one of
 * `usable` has none. Null and undefined stand for a broker without a known rack.
 */
export function lacksRack(
  ofReplicas: readonly (string | null | undefined)[],
  usable: readonly (string | null)[],
): boolean {
  return (
    usable.some((rack) => rack !== null && !ofReplicas.includes(rack)) &&
    ofReplicas.some((rack, at) => typeof rack === 'string' && ofReplicas.indexOf(rack) < at)
  )
}
