import { isUtf8 } from 'node:buffer'
import type { Timer } from '../../../env/env.ts'
import type { EndUser, LoginEnd } from '../../../http/listener-security.ts'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import { partsOfFilter } from '../model/filters.ts'
import { Reason } from '../model/reasons.ts'
import type { Message, Sessions } from '../model/sessions.ts'
import type { ClientAccess } from './login.ts'
import type { OwnTopics } from './topic-rules.ts'

const MIN_DELAY_MS = 10

/** The ACLs and quotas of a user, as they are at each moment, and the topics of a device. */
export class UserAccess implements ClientAccess {
  readonly #user: EndUser
  protected readonly clientId: string
  readonly #routes: Pick<Sessions, 'kafkaTopicsOf'>
  readonly #ownTopics: OwnTopics | undefined
  #pauseMs = 0

  /** Without `ownTopics`, all MQTT topics are open. */
  constructor(
    user: EndUser,
    clientId: string,
    routes: Pick<Sessions, 'kafkaTopicsOf'>,
    ownTopics: OwnTopics | undefined,
  ) {
    this.#user = user
    this.clientId = clientId
    this.#routes = routes
    this.#ownTopics = ownTopics
    this.#charge(0)
  }

  refusalToPublish(message: Message, kafkaTopic: string): number {
    if (this.#ownTopics?.mayWrite(message.topic) === false) return Reason.notAuthorized
    if (!this.#user.may(Operation.WRITE, ResourceType.TOPIC, kafkaTopic))
      return Reason.notAuthorized
    if (message.payloadFormat === 1 && !isUtf8(message.payload)) return Reason.payloadFormatInvalid
    this.#charge(sizeOf(message))
    return Reason.success
  }

  watch(ended: (why: LoginEnd) => void): Timer {
    return this.#user.watch(ended)
  }

  pauseMs(): number {
    const pauseMs = this.#pauseMs
    this.#pauseMs = 0
    return pauseMs
  }

  /**
   * Checks the rights for a filter. One readable Kafka topic is enough, as the messages of the
   * others are skipped. A shared subscription needs the group and all topics, because its member
   * takes messages from the other members.
   */
  refusalToSubscribe(text: string): number {
    const { group, filter } = partsOfFilter(text)
    if (this.#ownTopics?.mayRead(filter) === false) return Reason.notAuthorized
    const kafkaTopics = this.#routes.kafkaTopicsOf(text)
    const mayRead = (name: string) => this.#user.may(Operation.READ, ResourceType.TOPIC, name)
    const isAllowed =
      group === undefined
        ? kafkaTopics.length === 0 || kafkaTopics.some(mayRead)
        : kafkaTopics.every(mayRead) && this.#user.may(Operation.READ, ResourceType.GROUP, group)
    return isAllowed ? Reason.success : Reason.notAuthorized
  }

  mayReceive(topic: string, kafkaTopic: string): boolean {
    if (this.#ownTopics?.mayRead(topic) === false) return false
    return this.#user.may(Operation.READ, ResourceType.TOPIC, kafkaTopic)
  }

  delayOfDelivery(sizeBytes: number): number {
    const quota = this.#user.quota(this.clientId)
    if (quota === undefined || quota.fetched(sizeBytes)) return 0
    return Math.max(MIN_DELAY_MS, quota.throttleMs)
  }

  #charge(bytes: number): void {
    const quota = this.#user.quota(this.clientId)
    if (quota === undefined) return
    quota.produced(bytes)
    this.#pauseMs = quota.throttleMs
  }
}

function sizeOf(message: Message): number {
  let size = message.topic.length + message.payload.length
  size += (message.contentType?.length ?? 0) + (message.responseTopic?.length ?? 0)
  size += message.correlationData?.length ?? 0
  for (const [name, value] of message.userProperties ?? []) size += name.length + value.length
  return size
}
