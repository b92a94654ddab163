import { ErrorCode, type Requests, ZERO_UUID } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { MAX_TOPIC_NAME_LENGTH } from '../../broker/metadata/topic-name.ts'
import { clientOf } from './clients.ts'
import { type Call, type Disturber, runThen } from './disturber.ts'
import { NOTES } from './notes.ts'

/** How long a new topic is not listed. sarama looks for it for 750 ms. */
const LATE_MS = 200
/** The longest that a topic stays unlisted while it is being created. */
const CREATION_MS = 2_000
/** A creator misses its topic at a first look within this time, unless it is kafkajs. */
const FIRST_LOOK_MS = 900
const MAX_LATE_TOPICS = 10_000

const UNKNOWN = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  topicId: ZERO_UUID,
  partitions: [],
}

/** Leaves new topics out of the metadata for a moment, as a broker does that lags behind. */
export class LateTopics {
  readonly #disturber: Disturber
  /** When each new topic is complete, and its creator until that has looked for it. */
  readonly #topics = new Map<string, { createdMs: number; creator: string | null | undefined }>()
  readonly #creators = new WeakSet<Caller>()

  constructor(disturber: Disturber) {
    this.#disturber = disturber
  }

  /** Runs CreateTopics, here or at the controller. */
  createTopics<Result>(
    context: RequestContext,
    { topics, validateOnly }: Requests['CreateTopics'],
    create: () => Result | Promise<Result>,
  ): Promise<Result> {
    this.#creators.add(context.caller)
    return this.#creating(context, this.#missing(context, validateOnly ? [] : topics), create)
  }

  async metadata(call: Call<'Metadata'>) {
    const { context, request } = call
    const named = request.topics ?? []
    const isOnDemand =
      request.allowAutoTopicCreation && context.broker.config.get('auto.create.topics.enable')
    const missing = this.#missing(context, isOnDemand ? named : [])
    const handle = () => this.#creating(context, missing, () => call.handle(context, request))
    return runThen({ ...call, handle }, async (response) => {
      // kafkajs gives up on a topic that it has just created, so it gets a late answer instead.
      const isCreator = missing.length > 0 || this.#creators.has(context.caller)
      if (clientOf(context) === 'kafkajs' && isCreator) {
        const [late] = named.filter(({ name }) => this.#isMissed(context, name))
        if (late === undefined) return response
        this.#disturber.log.record(
          'late-topic',
          context,
          { topic: late.name ?? '' },
          `Metadata waited for the new topic ${late.name}`,
        )
        await this.#disturber.pause(context, LATE_MS)
        return response
      }
      const topics = this.#listed(context, response.topics, named.length > 0)
      return topics === response.topics ? response : { ...response, topics }
    })
  }

  describe(call: Call<'DescribeTopicPartitions'>) {
    return runThen(call, (response) => {
      const topics = this.#listed(call.context, response.topics, call.request.topics.length > 0)
      return { ...response, topics }
    })
  }

  #missing(context: RequestContext, topics: readonly { readonly name: string | null }[]) {
    if (!this.#disturber.isOn('late-topic')) return []
    // Scripts that prepare a test expect a topic of Ottla's tools to be there for the next command.
    if (clientOf(context) === 'Ottla') return []
    const { topicsByName } = context.broker.metadata.current
    return topics.flatMap(({ name }) =>
      !name || name.length > MAX_TOPIC_NAME_LENGTH || topicsByName.has(name) ? [] : [name],
    )
  }

  async #creating<Result>(
    { clientId: creator }: RequestContext,
    names: readonly string[],
    create: () => Result | Promise<Result>,
  ) {
    const createdIn = (delayMs: number) => {
      const createdMs = this.#disturber.clock.monotonicMs() + delayMs
      for (const name of names) this.#topics.set(name, { createdMs, creator })
      keepNewest(this.#topics, MAX_LATE_TOPICS)
    }
    createdIn(CREATION_MS)
    try {
      return await create()
    } finally {
      createdIn(0)
    }
  }

  /** Reports whether a client that looks for the topic now misses it. */
  #isMissed(context: RequestContext, name: string | null | undefined): boolean {
    const topic = this.#topics.get(name ?? '')
    if (topic === undefined || !this.#disturber.aim.includes(context.clientId, name)) return false
    const isFirstLook = topic.creator === context.clientId && clientOf(context) !== 'kafkajs'
    if (isFirstLook) topic.creator = undefined
    const ageMs = this.#disturber.clock.monotonicMs() - topic.createdMs
    return ageMs < (isFirstLook ? FIRST_LOOK_MS : LATE_MS)
  }

  /** Returns the topics of a response with the late ones unknown, or absent if none was named. */
  #listed<
    Topic extends {
      readonly name?: string | null | undefined
      readonly errorCode?: number | undefined
    },
  >(context: RequestContext, topics: readonly Topic[], areNamed: boolean): readonly Topic[] {
    const late = new Set(
      topics.filter(
        ({ name, errorCode }) => errorCode === ErrorCode.NONE && this.#isMissed(context, name),
      ),
    )
    const [first] = late
    if (first === undefined) return topics
    this.#disturber.log.record(
      'late-topic',
      context,
      { topic: first.name ?? '' },
      `the new topic ${first.name} was not listed yet`,
    )
    if (clientOf(context) === 'kafka-go') this.#disturber.log.note(NOTES.lateTopicOfKafkaGo)
    if (!areNamed) return topics.filter((topic) => !late.has(topic))
    this.#disturber.log.note(
      clientOf(context) === 'kafkajs' ? NOTES.lateTopicOfKafkajs : NOTES.lateTopic,
    )
    return topics.map((topic) => (late.has(topic) ? { ...topic, ...UNKNOWN } : topic))
  }
}
