export interface Peeked<Chunk> {
  readonly head: readonly Chunk[]
  /** Whether the head is all that there is. */
  readonly isWhole: boolean
  /** All chunks, those of the head included. */
  readonly chunks: AsyncIterable<Chunk>
}

/** Reads ahead until `isEnough` holds for a chunk, so that the format can be told from the head. */
export async function peek<Chunk>(
  source: AsyncIterable<Chunk>,
  isEnough: (chunk: Chunk) => boolean,
): Promise<Peeked<Chunk>> {
  const iterator = source[Symbol.asyncIterator]()
  const head: Chunk[] = []
  let next = await iterator.next()
  for (; next.done !== true; next = await iterator.next()) {
    head.push(next.value)
    if (isEnough(next.value)) break
  }
  const isWhole = next.done === true
  async function* chunks(): AsyncGenerator<Chunk> {
    yield* head
    if (!isWhole) yield* { [Symbol.asyncIterator]: () => iterator }
  }
  return { head, isWhole, chunks: chunks() }
}
