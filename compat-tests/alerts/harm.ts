import { notDeepEqual } from 'node:assert/strict'
import type { NoticeKind } from '../../src/services/notices/kinds.ts'
import type { Scene, Setup } from './scene.ts'

export type Work = 'source' | 'sink' | 'query' | 'webhook' | 'mirror'

/** What a user does about a harm besides pasting its remedy, and how the result is checked. */
export interface Mending {
  /** Runs before the remedy. It removes a cause outside Ottla, such as a receiver that is down. */
  before?(): unknown
  /** The commands for one of the choices of the last notice, which then must print no remedy. */
  readonly choice?: string
  /** Another kind that the same cause raises. Its remedy is followed next. */
  readonly next?: NoticeKind
  /** Waits until the data is right. */
  verify(): Promise<unknown>
}

/** `cause` sets up the work and harms it. */
export type Harm = readonly [
  work: Work,
  kind: NoticeKind,
  what: string,
  cause: (scene: Scene) => Promise<Mending>,
]

export const SNAPSHOT = 'ottla connector snapshot $SOURCE public.t --wait'
export const RESEND = `${SNAPSHOT}; ottla connector restart $SINK`

/** Returns a cause that runs SQL beside an exact copy. In the end, `query` gives the same in both. */
export function afterSql(
  statements: string,
  setup: Setup = {},
  query = 'table t',
  choice?: string,
) {
  return async (scene: Scene): Promise<Mending> => {
    await scene.startCopy(setup)
    await scene.sql(statements)
    const requireWrongCopy = async () =>
      notDeepEqual(await scene.sql(query, scene.sink).catch(String), await scene.sql(query))
    return {
      ...(choice && { choice }),
      before: requireWrongCopy,
      verify: () => scene.copied(query),
    }
  }
}
