/** Both fields are absent in the answers of a node that does not know owners. */
interface Owned {
  readonly owner?: string | null | undefined
  readonly editors?: readonly string[]
}

export function ownerText({ owner, editors = [] }: Owned): string {
  return (owner ?? 'none') + (editors.length === 0 ? '' : `, edited by ${editors.join(', ')}`)
}
