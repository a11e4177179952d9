/**
 * The client's connection to one broker. It publishes an event for each request, for tracing, and reports whether the
 * broker responds.
 *
 * The rest of the client writes all requests in the format of the latest version. If the broker only has an older one,
 * this class converts requests and responses (`version-conversion.ts`).
 */
import { isTransfer } from "../../core/net/link-progress.js"
import { type PeerAddress, type PeerAnswer, PeerError } from "../../core/net/peer.js"
import type { ConnectionOptions } from "../../core/net/open-connection.js"
import { PeerConnection } from "../../core/net/peer-connection.js"
import type { Api, RequestInputOf } from "../../core/protocol/message.js"
import { type VersionConversion, versionConversionOf } from "./version-conversion.js"
import type { Observed, RequestEvent } from "../tracing/observer.js"
import type { ResponseWatchdog } from "./response-watchdog.js"

/** A connection that was idle for this time is checked together with its next request. */
export const checkedIdleMs = 2_000

/** Callbacks of the part that manages the connections. */
export interface ConnectionKeeper {
  readonly watch: ResponseWatchdog
  /** A response has arrived. */
  heard(): void
  /** A request has got no response. */
  failed(error: PeerError): void
  /** A transfer of records has made no progress in its time. */
  timedOut(error: PeerError): void
  /** This side has closed the connection permanently. */
  closed(): void
}

export class BrokerConnection extends PeerConnection {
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

  override request<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    options: { readonly timeoutMs: number },
  ): Promise<PeerAnswer<A>> {
    const shape = versionConversionOf(api) as VersionConversion<A> | undefined
    const { watch, heard } = this.keeper
    // Heartbeats keep their connection in use, and checks would double their number.
    if (!api.name.endsWith("Heartbeat")) this.confirmAfter(checkedIdleMs, options.timeoutMs)
    watch.asked()
    const asked =
      shape === undefined ? super.request(api, request, options) : this.#shaped(shape, api, request, options)
    asked.then(
      () => {
        watch.answered()
        heard()
      },
      (error: unknown) => {
        watch.answered()
        if (!(error instanceof PeerError)) return
        if (error.code !== "unsupported") this.keeper.failed(error)
        if (error.code === "timed out" && !error.isUnsent && isTransfer(api)) this.keeper.timedOut(error)
      },
    )
    return this.observed.hasSubscribers ? this.#observe(api, asked) : asked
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
