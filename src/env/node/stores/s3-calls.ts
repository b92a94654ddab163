import { Agent as HttpAgent } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { HeadBucketCommand, S3Client } from '@aws-sdk/client-s3'
import { getProfileName, parseKnownFiles } from '@smithy/core/config'
import { HttpRequest } from '@smithy/core/protocols'
import { assert } from '../../../base/assert.ts'
import { slowestTransferMs } from '../../../base/slow-link.ts'
import { ObjectStoreError, type ObjectStoreSettings } from '../../object-store.ts'
import { checkedLookup, checkIfAddress } from './checked-addresses.ts'
import { S3Credentials } from './s3-credentials.ts'
import { answerOf, refusesCredentials, type S3Call, storeErrorOf } from './s3-errors.ts'

export interface S3Timeouts {
  /** The longest wait for a response, and between the chunks of its body. */
  readonly silenceMs: number
  /** More time for each MiB that is sent, whose progress the SDK does not show. */
  readonly perMibMs: number
  /** The pause before a call is repeated that the store refused because the key was busy. */
  readonly busyMs: number
}

const TIMEOUTS: S3Timeouts = { silenceMs: 15_000, perMibMs: 10_000, busyMs: 1_000 }
const MAX_BUSY_ATTEMPTS = 4
const CONNECT_MS = 5_000
const MAX_SOCKETS = 128

type Work<T> = (
  client: S3Client,
  options: { readonly abortSignal: AbortSignal },
  progressed: () => void,
) => Promise<T>

/**
 * The client of the AWS SDK. Gives each call a deadline, looks up credentials again if they are
 * refused, and translates errors.
 */
export class S3Calls {
  readonly #settings: ObjectStoreSettings
  readonly #bucket: string
  readonly #timeouts: S3Timeouts
  /** Undefined if the settings have an access key. */
  readonly #credentials: S3Credentials | undefined
  readonly #client: S3Client
  readonly #running = new Set<(reason: string) => void>()
  #isClosed = false

  constructor(settings: ObjectStoreSettings, bucket: string, timeouts = TIMEOUTS) {
    this.#bucket = bucket
    this.#settings = settings
    this.#timeouts = timeouts
    this.#credentials = settings.credentials ? undefined : new S3Credentials()
    this.#client = clientOf(settings, this.#credentials)
  }

  run<T>(call: S3Call, work: Work<T>): Promise<T> {
    const { url } = this.#settings
    const unavailable = (reason: string) =>
      new ObjectStoreError('unavailable', `cannot ${call.action} in ${url}: ${reason}`)
    if (this.#isClosed) return Promise.reject(unavailable('the store is closed'))
    const { silenceMs, perMibMs } = this.#timeouts
    const { sizeBytes = 0 } = call
    const limitMs = silenceMs + Math.ceil((perMibMs * sizeBytes) / 2 ** 20)
    return new Promise((resolve, reject) => {
      const controller = new AbortController()
      const end = () => {
        clearTimeout(timer)
        this.#running.delete(abort)
      }
      // The SDK does not look at the signal while it waits for credentials, or to retry.
      const abort = (reason: string) => {
        end()
        reject(unavailable(reason))
        controller.abort()
      }
      const waiting = { isForSource: false }
      let waitedMs = 0
      const timer = setTimeout(async () => {
        waitedMs += limitMs
        const mayBeSlow = !waiting.isForSource && waitedMs < slowestTransferMs(sizeBytes)
        const isSlow = mayBeSlow && (await this.#answers())
        if (!this.#running.has(abort)) return
        if (isSlow) timer.refresh()
        else abort(this.#silence(waiting.isForSource, waitedMs))
      }, limitMs)
      this.#running.add(abort)
      const abortSignal = controller.signal
      const send = () => work(this.#client, { abortSignal }, () => timer.refresh())
      const fail = (error: unknown) =>
        reject(storeErrorOf(error, call, this.#settings, this.#credentials?.mayChange === true))
      this.#withCredentials(() => this.#whileBusy(send, abortSignal), waiting)
        .then(resolve, fail)
        .finally(end)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const abort of this.#running) abort('the store is closed')
    this.#client.destroy()
  }

  /** Resolves to whether the store lives. A refusal shows that too. */
  #answers(): Promise<boolean> {
    const command = new HeadBucketCommand({ Bucket: this.#bucket })
    const isAnswer = (error: unknown) => answerOf(error).status !== undefined
    return this.run({ action: 'find the bucket' }, (client, options) =>
      client.send(command, options).then(() => true, isAnswer),
    ).catch(() => false)
  }

  /** Returns the reason for a call that has run out of time. */
  #silence(isOfSource: boolean, limitMs: number): string {
    const time = `for ${Math.ceil(limitMs / 1000)} s`
    if (!isOfSource) return `no response ${time}`
    this.#credentials?.abandon()
    return `no credentials come from ${this.#credentials?.source ?? 'their source'} ${time}`
  }

  /** Repeats a call once if its credentials are refused, and their source has others by now. */
  async #withCredentials<T>(send: () => Promise<T>, waiting: { isForSource: boolean }): Promise<T> {
    if (this.#credentials === undefined) return send()
    const keys = async (forceRefresh: boolean) => {
      waiting.isForSource = true
      const found = await this.#client.config.credentials({ forceRefresh })
      waiting.isForSource = false
      return [found.accessKeyId, found.secretAccessKey, found.sessionToken].join()
    }
    const used = await keys(false)
    try {
      return await send()
    } catch (error) {
      if (!refusesCredentials(error) || (await keys(true)) === used) throw error
      return send()
    }
  }

  /**
   * Repeats a call while its key is busy. R2 and Google take one write to a key in a second, and
   * the SDK's retries often end sooner. Amazon answers 409 during another conditional write, which
   * the SDK does not retry.
   */
  async #whileBusy<T>(send: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send()
      } catch (error) {
        const { code, status } = answerOf(error)
        const isBusy = status === 429 || code === 'ConditionalRequestConflict'
        if (!isBusy || attempt === MAX_BUSY_ATTEMPTS) throw error
      }
      await sleep(this.#timeouts.busyMs, undefined, { signal })
    }
  }
}

/** Returns a function for the region of the AWS profile, which reads the files once. */
function profileRegion(): () => Promise<string> {
  const reading = parseKnownFiles({ ignoreCache: true })
  // Amazon names the region of a bucket in a redirect, and most other stores do not care.
  return async () => (await reading)[getProfileName({})]?.['region'] || 'us-east-1'
}

function clientOf(settings: ObjectStoreSettings, found: S3Credentials | undefined): S3Client {
  const { endpoint, region, isPathStyle, credentials, refuseAddress } = settings
  const { env } = process
  const ownEndpoint =
    endpoint ?? (env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'] || undefined)
  const agent = { keepAlive: true, maxSockets: MAX_SOCKETS }
  const checking = refuseAddress && { lookup: checkedLookup(refuseAddress), ...agent }
  // Unless it is given agents, the SDK sends large bodies through one of its own, without `lookup`.
  const agents = checking
    ? { httpAgent: new HttpAgent(checking), httpsAgent: new HttpsAgent(checking) }
    : { httpAgent: agent, httpsAgent: agent }
  const client = new S3Client({
    region: region ?? (env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || profileRegion()),
    followRegionRedirects: ownEndpoint === undefined,
    forcePathStyle: isPathStyle ?? ownEndpoint !== undefined,
    // The default checksums break other stores. Writes have an MD5, and objects their own sums.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: { connectionTimeout: CONNECT_MS, ...agents },
    ...(ownEndpoint !== undefined && { endpoint: ownEndpoint }),
    ...(credentials && { credentials: { ...credentials } }),
    ...(found && { credentials: found.provider }),
  })
  if (refuseAddress === undefined) return client
  client.middlewareStack.add(
    (next) => (call) => {
      const { request } = call
      assert(HttpRequest.isInstance(request), 'the SDK has made a request')
      checkIfAddress(refuseAddress, request.hostname)
      // A connection is useless after a refusal of a body that was announced and never sent.
      if ('Expect' in request.headers) request.headers['connection'] = 'close'
      return next(call)
    },
    { step: 'finalizeRequest' },
  )
  return client
}
