import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { LogShape } from '../../../../src/broker/quorum/log-shape.ts'
import { Raft } from '../../../../src/broker/quorum/raft.ts'
import type { DurableVote, RaftAction } from '../../../../src/broker/quorum/raft-actions.ts'
import type {
  FetchRequest,
  RaftRequest,
  RaftResponse,
} from '../../../../src/broker/quorum/raft-messages.ts'
import { VoterHistory, VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { voterOf } from './raft-world.ts'

const FETCH_TIMEOUT_MS = 200
const key = (id: number) => ({ id, directoryId: `disk-${id}` })

/** One node in virtual time. Its disk takes no time unless a test says otherwise. */
class Bench {
  readonly log = new LogShape()
  readonly raft: Raft
  nowMs = 1_000
  actions: RaftAction[] = []

  constructor(
    id: number,
    voters: readonly number[],
    { durable, epochs = [] }: { durable?: DurableVote; epochs?: readonly number[] } = {},
  ) {
    for (const epoch of epochs) this.log.appended(epoch, 1)
    this.log.durableOffset = this.log.endOffset
    this.raft = new Raft({
      self: key(id),
      endpoint: voterOf(id).endpoint,
      times: () => ({
        electionTimeoutMs: 100,
        fetchTimeoutMs: FETCH_TIMEOUT_MS,
        electionBackoffMaxMs: 100,
        retryBackoffMs: 10,
      }),
      random: new SeededRandom(1),
      log: this.log,
      voters: new VoterHistory(
        new VoterSet(voters.map((voter) => voterOf(voter, `disk-${voter}`))),
      ),
      bootstrap: [],
      durable,
    })
    this.note(this.raft.start(this.nowMs))
  }

  note(actions: readonly RaftAction[]): void {
    this.actions.push(...actions)
  }

  waits(ms: number): void {
    this.nowMs += ms
    this.note(this.raft.tick(this.nowMs))
  }

  flush(): void {
    this.note(this.raft.flushed(this.log.endOffset, this.nowMs))
  }

  hears(request: RaftRequest): RaftResponse | undefined {
    this.note(this.raft.request(request, 7, this.nowMs))
    const response = this.actions.findLast(({ type }) => type === 'respond' || type === 'serve')
    return response?.type === 'respond' ? response.response : undefined
  }

  /** Requests of one type that were sent so far. */
  sent<Type extends RaftRequest['type']>(type: Type) {
    return this.actions.flatMap((action) =>
      action.type === 'send' && action.request.type === type
        ? [{ to: action.to.id, request: action.request as Extract<RaftRequest, { type: Type }> }]
        : [],
    )
  }

  /** All voters grant the last request for votes. */
  isElected(afterMs = 1_000): this {
    this.waits(afterMs)
    for (const preVote of [true, false]) {
      const requested = this.sent('vote').filter(({ request }) => request.preVote === preVote)
      for (const { to, request } of requested) {
        const leader = { epoch: request.epoch, leaderId: -1, endpoint: undefined }
        const yes = { type: 'vote', error: ErrorCode.NONE, leader, granted: true } as const
        this.note(this.raft.response(to, request, yes, this.nowMs))
      }
    }
    return this
  }

  fetch(id: number, offset: number, lastEpoch: number): FetchRequest {
    const { epoch } = this.raft
    return { type: 'fetch', replica: key(id), epoch, offset, lastEpoch, highWatermark: 0 }
  }
}

describe('a single voter', () => {
  it('leads at once in a new epoch, and everything it has is committed', () => {
    const bench = new Bench(1, [1], { epochs: [3, 3] })
    expect(bench.raft.role).toBe('leader')
    expect(bench.raft.epoch).toBe(4)
    expect(bench.raft.highWatermark).toBe(2)
    bench.flush()
    expect(bench.raft.isActive).toBe(true)
  })
})

describe('elections', () => {
  it('ask for pre-votes before raising the epoch, and persist the own vote before asking for others', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.waits(1_000)
    expect(bench.raft.role).toBe('prospective')
    expect(bench.raft.epoch).toBe(0)
    bench.isElected(0)
    const order = bench.actions.map((action) =>
      action.type === 'send' ? `${action.type} ${action.request.type}` : action.type,
    )
    const vote = bench.actions.findIndex(
      (action) =>
        action.type === 'send' && action.request.type === 'vote' && !action.request.preVote,
    )
    expect(order.slice(0, vote)).toContain('persist')
    expect(bench.raft.role).toBe('leader')
  })

  const vote = {
    type: 'vote',
    epoch: 5,
    candidate: key(2),
    voter: key(1),
    lastEpoch: 4,
    endOffset: 10,
    preVote: false,
  } as const

  it.each([
    ['is given for a log of the same length', {}, true, ErrorCode.NONE],
    ['is refused for a shorter log', { endOffset: 1 }, false, ErrorCode.NONE],
    [
      'is refused for a log with older records',
      { lastEpoch: 3, endOffset: 99 },
      false,
      ErrorCode.NONE,
    ],
    ['is refused in an older epoch', { epoch: 3 }, false, ErrorCode.FENCED_LEADER_EPOCH],
    [
      'is refused if it is meant for the replica with the previous disk',
      { voter: { id: 1, directoryId: 'disk-0' } },
      false,
      ErrorCode.INVALID_VOTER_KEY,
    ],
  ])('a vote %s', (_, change, granted, error) => {
    const bench = new Bench(1, [1, 2, 3], { epochs: [4, 4] })
    expect(bench.hears({ ...vote, ...change })).toMatchObject({ granted, error })
  })

  it('give only one vote per epoch, even after a restart', () => {
    const bench = new Bench(1, [1, 2, 3])
    expect(bench.hears(vote)).toMatchObject({ granted: true })
    expect(bench.hears({ ...vote, candidate: key(3) })).toMatchObject({ granted: false })
    expect(bench.hears(vote)).toMatchObject({ granted: true })
    const durable = bench.actions.findLast((action) => action.type === 'persist')?.state
    const again = new Bench(1, [1, 2, 3], durable === undefined ? {} : { durable })
    expect(again.hears({ ...vote, candidate: key(3) })).toMatchObject({ granted: false })
  })

  it('after a restart, a former leader does not lead, vote or follow itself in the same epoch', () => {
    const durable = { epoch: 5, leaderId: 1, voted: key(1) }
    const bench = new Bench(1, [1, 2, 3], { durable, epochs: [5] })
    expect(bench.raft.role).toBe('resigned')
    expect(bench.hears(vote)).toMatchObject({ granted: false })
    bench.waits(1_000)
    expect([bench.raft.role, bench.raft.epoch]).toEqual(['prospective', 6])
  })
})

describe('a leader', () => {
  it('commits records of older epochs only together with one of its own', () => {
    const bench = new Bench(1, [1, 2, 3], { epochs: [1, 1] }).isElected()
    bench.flush()
    bench.hears(bench.fetch(2, 2, 1))
    expect(bench.raft.highWatermark).toBe(0)
    bench.hears(bench.fetch(2, bench.log.endOffset, bench.raft.epoch))
    expect(bench.raft.highWatermark).toBe(bench.log.endOffset)
  })

  it('does not commit what is not on its own disk', () => {
    const bench = new Bench(1, [1, 2]).isElected()
    bench.hears(bench.fetch(2, bench.log.endOffset, bench.raft.epoch))
    expect(bench.raft.highWatermark).toBe(0)
    bench.flush()
    expect(bench.raft.highWatermark).toBe(bench.log.endOffset)
  })

  it('reports where logs diverge, and refuses other epochs', () => {
    const bench = new Bench(1, [1, 2, 3], { epochs: [1, 1, 2] }).isElected()
    const { epoch } = bench.raft
    const end = { endOffset: 2, epoch: 1 }
    expect(bench.hears(bench.fetch(2, 3, 1))).toMatchObject({ diverging: end })
    const older = bench.hears({ ...bench.fetch(2, 0, 0), epoch: epoch - 1 })
    expect(older).toMatchObject({ error: ErrorCode.FENCED_LEADER_EPOCH })
    const newer = bench.hears({ ...bench.fetch(2, 0, 0), epoch: epoch + 1 })
    expect(newer).toMatchObject({ error: ErrorCode.UNKNOWN_LEADER_EPOCH })
    expect([bench.raft.role, bench.raft.epoch]).toEqual(['leader', epoch])
  })

  it('resigns if no majority has fetched for one and a half fetch timeouts', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    bench.waits(FETCH_TIMEOUT_MS)
    bench.flush()
    bench.hears(bench.fetch(3, bench.log.endOffset, bench.raft.epoch))
    bench.waits(FETCH_TIMEOUT_MS)
    expect(bench.raft.role).toBe('leader')
    bench.waits(FETCH_TIMEOUT_MS)
    expect(bench.raft.role).toBe('resigned')
    expect(bench.sent('endEpoch').map(({ to }) => to)).toEqual([3, 2])
  })

  it('waits longer for followers that sync, but a late fetch does not make it sure to lead', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    bench.flush()
    bench.waits(2 * FETCH_TIMEOUT_MS)
    for (const isSure of [false, true]) {
      const followedAtMs = isSure ? bench.nowMs : 0
      bench.hears({ ...bench.fetch(3, bench.log.endOffset, bench.raft.epoch), followedAtMs })
      expect([bench.raft.isActive, bench.raft.isSureToLead(bench.nowMs)]).toEqual([true, isSure])
    }
  })

  it('resigns after a suspension, although a fetch from before is still to be read', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    const fetch = bench.fetch(3, 0, 0)
    bench.nowMs += 3 * FETCH_TIMEOUT_MS
    expect(bench.hears(fetch)).toMatchObject({ error: ErrorCode.NOT_LEADER_OR_FOLLOWER })
    expect(bench.raft.role).toBe('resigned')
  })

  it('resigns after a suspension, although a replica that loads a snapshot is answered first', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    bench.nowMs += 3 * FETCH_TIMEOUT_MS
    bench.raft.snapshotFetched(key(3), bench.raft.epoch, bench.nowMs)
    bench.waits(0)
    expect(bench.raft.role).toBe('resigned')
  })

  it('adds its own disk to the voters if an earlier leader did not get to it', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    const follow = () => {
      bench.flush()
      bench.hears(bench.fetch(2, bench.log.endOffset, bench.raft.epoch))
    }
    follow()
    const unknown = bench.raft.voters.pinned({ id: 1, directoryId: '' })
    bench.note(bench.raft.changeVoters(unknown, bench.nowMs).actions)
    follow()
    expect(bench.raft.voters.byId(1)?.directoryId).toBe('')
    follow()
    expect(bench.raft.voters.byId(1)?.directoryId).toBe('disk-1')
  })

  it('changes voters one at a time, and steps down when its own removal is committed', () => {
    const bench = new Bench(1, [1, 2, 3]).isElected()
    bench.flush()
    const voters = () => bench.raft.voters
    expect(() => bench.raft.changeVoters(voters().without(key(1)), bench.nowMs)).toThrow()
    bench.hears(bench.fetch(2, bench.log.endOffset, bench.raft.epoch))
    bench.note(bench.raft.changeVoters(voters().without(key(1)), bench.nowMs).actions)
    expect(() => bench.raft.changeVoters(voters().without(key(2)), bench.nowMs)).toThrow(
      /under way/,
    )
    bench.flush()
    bench.hears(bench.fetch(2, bench.log.endOffset, bench.raft.epoch))
    expect(bench.raft.role).toBe('leader')
    bench.hears(bench.fetch(3, bench.log.endOffset, bench.raft.epoch))
    expect(bench.raft.role).toBe('unattached')
    expect(bench.raft.isVoter).toBe(false)
  })
})

describe('a follower', () => {
  const leads = (epoch: number) =>
    ({
      type: 'beginEpoch',
      epoch,
      leaderId: 2,
      endpoint: voterOf(2).endpoint,
      voter: key(1),
    }) as const

  it('does not fetch before its log is durable', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.hears(leads(3))
    const { request } = bench.sent('fetch').at(-1)!
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const batch = { baseOffset: 0, endOffset: 2, epoch: 3, bytes: Buffer.alloc(0) }
    const response = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: 5 } as const
    bench.note(bench.raft.response(2, request, { ...response, batches: [batch] }, bench.nowMs))
    expect(bench.raft.highWatermark).toBe(2)
    const before = bench.sent('fetch').length
    bench.waits(1)
    expect(bench.sent('fetch')).toHaveLength(before)
    bench.flush()
    expect(bench.sent('fetch').at(-1)?.request.offset).toBe(2)
  })

  it('cuts into an epoch only once the leader has compared its id', () => {
    const bench = new Bench(1, [1, 2, 3], { epochs: [1, 1, 1, 2] })
    bench.hears(leads(3))
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const head = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: 5 } as const
    const response = { ...head, batches: [], diverging: { endOffset: 2, epoch: 1 } }
    for (const endOffset of [3, 2]) {
      bench.note(bench.raft.response(2, bench.sent('fetch').at(-1)!.request, response, bench.nowMs))
      expect(bench.log.endOffset).toBe(endOffset)
    }
  })

  it.each([
    ['truncate', { diverging: { endOffset: 2, epoch: 1 } }],
    ['fetchSnapshot', { snapshot: { endOffset: 9, epoch: 3 } }],
  ])('does one %s if a probe and the first fetch get the same answer', (type, hint) => {
    const durable = { epoch: 3, leaderId: -1, voted: undefined }
    const bench = new Bench(4, [1, 2, 3], { durable, epochs: [1, 1, 1, 2] })
    bench.waits(0)
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const head = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: 9 } as const
    for (const index of [0, 1]) {
      const { request } = bench.sent('fetch')[index]!
      expect(request.offset).toBe(4)
      bench.note(bench.raft.response(2, request, { ...head, batches: [], ...hint }, bench.nowMs))
    }
    expect(bench.actions.filter((action) => action.type === type)).toHaveLength(1)
  })

  it('stops rather than truncate committed records', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.hears(leads(3))
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const response = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: 2 } as const
    const batch = { baseOffset: 0, endOffset: 2, epoch: 3, bytes: Buffer.alloc(0) }
    const first = bench.sent('fetch').at(-1)!.request
    bench.note(bench.raft.response(2, first, { ...response, batches: [batch] }, bench.nowMs))
    bench.flush()
    const second = bench.sent('fetch').at(-1)!.request
    const diverging = { endOffset: 1, epoch: 2 }
    bench.note(bench.raft.response(2, second, { ...response, diverging, batches: [] }, bench.nowMs))
    expect(bench.actions.at(-1)).toMatchObject({ type: 'fatal' })
  })

  it('refuses pre-votes while it hears from its leader, and stands for election when it does not', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.hears(leads(3))
    const { request } = bench.sent('fetch').at(-1)!
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const response = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: -1 } as const
    bench.note(bench.raft.response(2, request, { ...response, batches: [] }, bench.nowMs))
    const preVote = {
      type: 'vote',
      epoch: 3,
      candidate: key(3),
      voter: key(1),
      lastEpoch: 9,
      endOffset: 9,
      preVote: true,
    } as const
    expect(bench.hears(preVote)).toMatchObject({ granted: false })
    bench.waits(FETCH_TIMEOUT_MS)
    expect(bench.raft.role).toBe('prospective')
    expect(bench.hears(preVote)).toMatchObject({ granted: true })
  })

  it('refuses a node that claims to lead an older epoch, or one that has another leader', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.hears(leads(3))
    expect(bench.hears(leads(2))).toMatchObject({ error: ErrorCode.FENCED_LEADER_EPOCH })
    const other = { ...leads(3), leaderId: 3 }
    expect(bench.hears(other)).toMatchObject({ error: ErrorCode.INVALID_REQUEST })
    expect(bench.raft.leaderId).toBe(2)
  })

  it('ignores nodes that are not voters, and epochs that are too far ahead', () => {
    const bench = new Bench(1, [1, 2, 3])
    bench.hears(leads(3))
    const { request } = bench.sent('fetch').at(-1)!
    const leader = { epoch: 3, leaderId: 2, endpoint: undefined }
    const response = { type: 'fetch', error: ErrorCode.NONE, leader, highWatermark: -1 } as const
    bench.note(bench.raft.response(2, request, { ...response, batches: [] }, bench.nowMs))
    const vote = {
      type: 'vote',
      epoch: 4,
      candidate: key(9),
      voter: key(1),
      lastEpoch: 9,
      endOffset: 9,
      preVote: false,
    } as const
    const stranger = { error: ErrorCode.INCONSISTENT_VOTER_SET }
    const madeUp = { error: ErrorCode.INVALID_REQUEST }
    expect(bench.hears(vote)).toMatchObject(stranger)
    expect(bench.hears({ ...leads(4), leaderId: 9 })).toMatchObject(stranger)
    const goodbye = { type: 'endEpoch', epoch: 4, leaderId: 9, preferred: [] } as const
    expect(bench.hears(goodbye)).toMatchObject(stranger)
    const last = 2_147_483_647
    expect(bench.hears({ ...vote, candidate: key(3), epoch: last })).toMatchObject(madeUp)
    expect(bench.hears(leads(last))).toMatchObject(madeUp)
    expect(bench.hears({ ...goodbye, leaderId: 3, epoch: last })).toMatchObject(madeUp)
    expect(bench.raft).toMatchObject({ epoch: 3, leaderId: 2, role: 'follower' })
  })
})
