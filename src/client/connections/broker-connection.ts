/**
 * The client's connection to one broker. It publishes an event for each request, for tracing, and reports whether the
 * broker responds. If it is silent and a request belongs to another broker by now, its requests fail at once.
 *
 * The rest of the client writes all requests in the format of the latest version. If the broker only has an older one,
 * this class converts requests and responses (`version-conversion.ts`).
 */
import { Bag } from "../../core/base/bag.js"
import { isTransfer } from "../../core/net/link-progress.js"
import { type PeerAddress, type PeerAnswer, PeerError } from "../../core/net/peer.js"
import type { ConnectionOptions, Symptom } from "../../core/net/open-connection.js"
import { PeerConnection } from "../../core/net/peer-connection.js"
import type { Api, RequestInputOf } from "../../core/protocol/message.js"
import { inBackground } from "../background.js"
import { type VersionConversion, versionConversionOf } from "./version-conversion.js"
import type { Observed, RequestEvent } from "../tracing/observer.js"
import type { ResponseWatchdog } from "./response-watchdog.js"

/** After this silence, the client turns to other brokers. */
export const silentMsMin = 450

export interface RequestOptions {
  readonly timeoutMs: number
  /**
   * Asks other brokers whether the request belongs to one of them by now. It is called again and again while this
   * broker is silent. Only for a request that its caller repeats.
   */
  readonly hasMoved?: (() => Promise<boolean>) | undefined
  /** A repetition would store its records twice. */
  readonly mayDouble?: boolean
}

/** Whether a request of this API can be repeated without any effect. */
export const onlyReads = ({ name }: Api): boolean => /^(Metadata|FindCoordinator|OffsetFetch|List)|Describe/.test(name)

interface Asked {
  readonly api: Api
  readonly options: RequestOptions
}

/** Callbacks of the part that manages the connections. */
export interface ConnectionKeeper {
  readonly watch: ResponseWatchdog
  /** A response has arrived. */
  heard(): void
  /** A request has got no response. */
  failed(error: PeerError): void
  /** A transfer of records has made no progress in its time. */
  timedOut(error: PeerError): void
  /** The connection was dead, and a new one works. */
  replaced(): void
  /** This side has closed the connection permanently. */
  closed(): void
}

export class BrokerConnection extends PeerConnection {
  readonly #asked = new Bag<Asked>()
  #isInquiring = false

  constructor(
    address: PeerAddress,
    private readonly connectionOptions: ConnectionOptions,
    private readonly observed: Observed<RequestEvent>,
    private readonly keeper: ConnectionKeeper,
  ) {
    super(address, connectionOptions)
  }

  override close(): void {
    super.close()
    this.keeper.closed()
  }

  override request<A extends Api>(api: A, request: RequestInputOf<A>, options: RequestOptions): Promise<PeerAnswer<A>> {
    const shape = versionConversionOf(api) as VersionConversion<A> | undefined
    const { watch, heard } = this.keeper
    const entry = this.#asked.add({ api, options })
    const ended = (): void => {
      this.#asked.remove(entry)
      watch.answered()
      // An idle client has no timer, which would keep its process alive or wait for the clock of a test.
      this.rest()
    }
    watch.asked()
    const asked =
      shape === undefined ? super.request(api, request, options) : this.#shaped(shape, api, request, options)
    asked.then(
      () => {
        ended()
        heard()
      },
      (error: unknown) => {
        ended()
        if (!(error instanceof PeerError)) return
        if (error.code !== "unsupported") this.keeper.failed(error)
        if (error.code === "timed out" && !error.isUnsent && isTransfer(api)) this.keeper.timedOut(error)
      },
    )
    return this.observed.hasSubscribers ? this.#observe(api, asked) : asked
  }

  get isSilent(): boolean {
    const nowMs = this.connectionOptions.env.clock.monotonicMs()
    return nowMs - (this.overdueSinceMs ?? nowMs) >= silentMsMin
  }

  protected override silent(): void {
    super.silent()
    if (!this.isSilent || this.#isInquiring) return
    this.#isInquiring = true
    const inquiry = this.#leaveIfMoved().finally(() => (this.#isInquiring = false))
    inBackground(this.connectionOptions.env, "asking other brokers where requests belong", inquiry)
  }

  async #leaveIfMoved(): Promise<void> {
    const asked = this.#inFlight()
    if (!asked.every(isRepeatable)) return
    const moves = await Promise.all(asked.map(({ options }) => options.hasMoved?.()))
    const still = this.#inFlight()
    if (this.isSilent && still.every(isRepeatable) && asked.some((each, at) => moves[at] && still.includes(each)))
      this.giveUp("does not respond, and another broker has taken over")
  }

  #inFlight(): Asked[] {
    const all: Asked[] = []
    this.#asked.each((each) => all.push(each))
    return all
  }

  /** A ping is ahead of all other requests. If it has not arrived, neither have they. */
  protected override mayReplace(symptom: Symptom): boolean {
    return symptom === "unanswered" || !this.#inFlight().some(({ options }) => options.mayDouble)
  }

  protected override replaced(): void {
    this.keeper.replaced()
  }

  override post<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    options: { readonly timeoutMs: number; readonly ended: () => void },
  ): Promise<void> {
    const posted = super.post(api, request, options)
    return this.observed.hasSubscribers ? this.#observe(api, posted) : posted
  }

  async #shaped<A extends Api>(
    shape: VersionConversion<A>,
    api: A,
    request: RequestInputOf<A>,
    options: { readonly timeoutMs: number },
  ): Promise<PeerAnswer<A>> {
    const answer = await super.request(api, (version: number) => shape.asked(request, version), options)
    return { ...answer, response: shape.answered(answer.response, request, answer.version) }
  }

  async #observe<T>({ name }: Api, asked: Promise<T>): Promise<T> {
    const { clock } = this.connectionOptions.env
    const startMs = clock.monotonicMs()
    const publish = (error: Error | undefined) => {
      const { host, port } = this.address
      const durationMs = clock.monotonicMs() - startMs
      this.observed.publish({ api: name, address: `${host}:${port}`, durationMs, error })
    }
    try {
      const answer = await asked
      publish(undefined)
      return answer
    } catch (error) {
      publish(error instanceof Error ? error : new Error(String(error)))
      throw error
    }
  }
}

const isRepeatable = ({ api, options }: Asked): boolean => options.hasMoved !== undefined || onlyReads(api)
