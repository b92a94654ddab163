import type { TopicObstacle } from '../../../plugins/task.ts'
import { DELETES_STALE } from '../settings.ts'

/** Why a snapshot leaves stale rows in a topic. */
export type Obstacle = TopicObstacle | 'off' | 'filtered'

export const OBSTACLES: Readonly<Record<Obstacle, string>> = {
  off: `only a full snapshot with ${DELETES_STALE}=true deletes them`,
  filtered: 'a row filter or a SELECT of your own has limited the snapshot',
  transformed: 'a transform may drop or change its records',
  denied: "the connector's owner may not read the topic",
  foreign: 'another producer or connector has written to the topic',
  mixed: 'the topic also has rows of another table',
  rekeyed: 'older records cannot be read back, or their keys are missing or differ in form',
  moved: 'added partitions have moved its keys. Copies may also lack rows, or have old values',
  cut: 'the topic has lost its start, and with it their keys',
}
