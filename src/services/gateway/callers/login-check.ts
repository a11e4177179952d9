/**
 * Asks a broker whether it accepts one login, and later whether it still does.
 *
 * The connection stays open, so a later check is one small request. If the broker has ended the session, the check logs
 * in again.
 */
import { ConnectionError } from "../../../client/errors.js"
import { parseBootstrap } from "../../../client/options/options.js"
import type { ConnectionOptions } from "../../../core/net/open-connection.js"
import { PeerConnection } from "../../../core/net/peer-connection.js"
import { type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import type { SaslLogin } from "../../../core/security/connection-security.js"
import type { BrokerPath } from "./access.js"

const timeoutMs = 8000
const request = { clientSoftwareName: "ottla", clientSoftwareVersion: "1" }

export class LoginCheck {
  #open: { readonly peer: PeerConnection; readonly sinceMs: number } | undefined
  #isClosed = false

  /** `connectionMsMax`: the age at which a new login replaces the connection. Without `login`, only TLS is checked. */
  constructor(
    private readonly options: ConnectionOptions,
    private readonly path: BrokerPath,
    private readonly clientAddress: string,
    private readonly login: SaslLogin | undefined,
    private readonly connectionMsMax: number,
  ) {}

  /** Call it once at a time. Errors: ConnectionError, also if the brokers refuse the gateway itself. */
  async isAccepted(): Promise<boolean> {
    const open = this.#open
    if (open !== undefined) {
      const isYoung = this.options.env.clock.monotonicMs() - open.sinceMs < this.connectionMsMax
      if (isYoung && (await errorOf(open.peer)) === undefined) return true
      open.peer.close()
      this.#open = undefined
    }
    const problems: string[] = []
    const addresses = parseBootstrap(this.path.bootstrap)
    const isLastUsed = ({ host, port }: PeerAddress) =>
      Number(host === open?.peer.address.host && port === open.peer.address.port)
    for (const address of addresses.toSorted((a, b) => isLastUsed(b) - isLastUsed(a))) {
      const result = await this.#logIn(address)
      if (typeof result === "boolean") return result
      problems.push(result.message)
    }
    throw new ConnectionError(problems.join("; "))
  }

  async #logIn(address: PeerAddress): Promise<boolean | PeerError> {
    const { options, login } = this
    let hasBegun = false
    const security = this.path.securityFor(
      this.clientAddress,
      login && {
        mechanism: login.mechanism,
        begin(broker) {
          hasBegun = true
          return login.begin(broker)
        },
      },
    )
    const peer = new PeerConnection(address, { ...options, security })
    const error = await errorOf(peer)
    if (error !== undefined || this.#isClosed) peer.close()
    else this.#open = { peer, sinceMs: options.env.clock.monotonicMs() }
    if (error?.code !== "denied") return error ?? true
    // Before the caller's login begins, a refusal is about TLS, the node's own login, or the mechanism.
    return hasBegun || (security.relay === undefined && !error.isAboutTls) ? false : error
  }

  close(): void {
    this.#isClosed = true
    this.#open?.peer.close()
  }
}

async function errorOf(peer: PeerConnection): Promise<PeerError | undefined> {
  try {
    const { release } = await peer.request(apiVersions, request, { timeoutMs })
    release()
    return undefined
  } catch (error) {
    if (error instanceof PeerError) return error
    throw error
  }
}
