/**
 * `ottla tap`: a proxy in front of a cluster that reports the requests of clients and their responses.
 *
 * Prints exchanges to stdout, and the port of each broker to stderr. If the reader of stdout is too slow, exchanges are
 * left out, so that clients never wait for it.
 */
import { closestName } from "../../../core/base/closest-name.js"
import { parseBootstrap } from "../../../client/options/options.js"
import { isLoopbackHost } from "../../../core/config/http-listeners.js"
import { type Connection, type Env, NetworkError } from "../../../core/env/env.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { apiNames } from "../../../core/protocol/api-names.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { connectionOf } from "../../command/connection/connection.js"
import { CommandError, exitCodes, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { jsonText } from "../output.js"
import { exitCodeOf, logOptions, reasonOf, say, type SessionFlags } from "../../command/session.js"
import { addressText, BrokerPorts } from "./broker-ports.js"
import type { Exchange } from "./exchange.js"
import { exchangeLines } from "./exchange-lines.js"
import { TopicNames } from "./facts.js"
import { type Tap, TappedConnection } from "./tapped-connection.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { visible } from "../../command/text.js"
import { endWithReader } from "../../command/broken-pipe.js"

export interface TapFlags extends SessionFlags {
  readonly listen: string
  readonly insecure: boolean
  readonly api?: readonly string[]
  readonly topic?: readonly string[]
  readonly client?: string
  readonly errors: boolean
  /** In milliseconds. */
  readonly slowerThan?: number
  readonly messages: boolean
  readonly records: boolean
  readonly count?: number
  readonly output: "table" | "json"
}

/** Maximum number of client connections at the same time. Further clients are disconnected. */
const connectionsMax = 10_000
/** Maximum size in bytes of output that is not read yet. Above it, exchanges are left out. */
const unreadTextMax = 16 << 20
const receiveBufferBytes = 64 << 10
const handshakeMsMax = 10_000

export async function tap(io: Io, flags: TapFlags): Promise<number> {
  try {
    const listen = parseListen(flags)
    const isWanted = filterOf(flags)
    const env = createNodeEnv(logOptions(io))
    const { bootstrap, security, hasCertificate } = await connectionOf(io, env, flags)
    if (hasCertificate && !isLoopbackHost(listen.host))
      throw new UsageError(`--listen ${flags.listen}: other machines would use your client certificate; use 127.0.0.1`)
    if (security.encrypt !== undefined)
      say(
        io,
        `the tap uses TLS to the brokers; its clients use ${security.login ? "SASL_PLAINTEXT and their own login" : "PLAINTEXT"}`,
      )
    const run = new TapRun(io, env, flags, listen, isWanted, security.encrypt)
    await run.start(parseBootstrap(bootstrap))
    await run.ended
    await run.stop()
    return exitCodes.ok
  } catch (error) {
    const code = exitCodeOf(error)
    if (code === undefined) throw error
    say(io, reasonOf(error))
    return code
  }
}

function parseListen({ listen, insecure }: TapFlags): PeerAddress {
  const match = /^(?:\[([^\]]+)\]|([^:[\]/]+)):(\d{1,5})$/.exec(listen)
  const [host, port] = [match?.[1] ?? match?.[2] ?? "", Number(match?.[3])]
  if (match === null || port > 65535) throw new UsageError(`--listen ${listen}: write it as 127.0.0.1:19092`)
  if (host === "0.0.0.0" || host === "::")
    throw new UsageError(`--listen ${listen}: responses send clients to this address, so give one that they can reach`)
  if (!isLoopbackHost(host) && !insecure)
    throw new UsageError(
      `--listen ${listen}: other machines can reach it; use 127.0.0.1, or allow this with --insecure`,
    )
  return { host, port }
}

/** Returns a filter for the exchanges to print. Errors: UsageError for an unknown API. */
function filterOf({ api, topic, client, errors, slowerThan = 0 }: TapFlags): (exchange: Exchange) => boolean {
  const apis = api?.map((name) => {
    const found = apiNames.find((each) => each.toLowerCase() === name.toLowerCase())
    if (found !== undefined) return found
    const near = closestName(name, apiNames)
    throw new UsageError(`--api ${name}: Kafka has no such API${near === undefined ? "" : `; did you mean ${near}?`}`)
  })
  return (exchange) =>
    (apis === undefined || apis.includes(exchange.api)) &&
    (topic === undefined || exchange.partitions.some((each) => topic.includes(each.topic))) &&
    (client === undefined || exchange.clientId === client) &&
    (!errors || exchange.errors.length > 0 || exchange.outcome === "lost" || exchange.unread !== null) &&
    (slowerThan === 0 || (exchange.latencyMs ?? 0) - waitedMs(exchange) > slowerThan)
}

/**
 * If a Fetch response has no records, the broker may have waited for them up to `maxWaitMs`, as the client requested.
 */
const waitedMs = ({ maxWaitMs, partitions }: Exchange): number =>
  partitions.some(({ bytes }) => bytes !== null) ? 0 : (maxWaitMs ?? 0)

class TapRun {
  readonly #connections = new Set<TappedConnection>()
  readonly #ports: BrokerPorts
  readonly #tap: Tap
  readonly ended: Promise<void>
  #end: () => void = () => {}
  #printed = 0
  #leftOut = 0

  constructor(
    private readonly io: Io,
    private readonly env: Env,
    private readonly flags: TapFlags,
    private readonly listen: PeerAddress,
    private readonly isWanted: (exchange: Exchange) => boolean,
    private readonly encrypt: ConnectionSecurity["encrypt"],
  ) {
    this.ended = new Promise((resolve) => {
      this.#end = resolve
    })
    whenAskedToStop(io, this.#end)
    endWithReader(io)
    this.#ports = new BrokerPorts(
      env.network,
      listen,
      (client, broker) => void this.#accept(client, broker),
      (line) => say(io, line),
    )
    this.#tap = {
      env,
      topicNames: new TopicNames(),
      withMessages: flags.messages,
      withRecords: flags.records,
      receiveBuffer: Buffer.allocUnsafeSlow(receiveBufferBytes),
      localOf: (broker) => this.#ports.localOf(broker),
      onExchange: (exchange) => this.#print(exchange),
      say: (line) => say(io, line),
    }
  }

  /** Resolves when clients can connect. Errors: CommandError. */
  async start(bootstrap: readonly PeerAddress[]): Promise<void> {
    const broker = await this.#firstThatAnswers(bootstrap)
    try {
      const local = await this.#ports.open(broker)
      say(this.io, `tap is ready: connect to ${addressText(local)} for ${addressText(broker)}; Ctrl-C stops it`)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      const why = error.code === "EADDRINUSE" ? "the port is in use" : error.code
      throw new CommandError(`cannot listen at ${addressText(this.listen)}: ${why}; choose another with --listen`)
    }
  }

  async stop(): Promise<void> {
    await this.#ports.close()
    for (const connection of this.#connections) connection.destroy()
  }

  /** Rejects with NetworkError. */
  async #connect(address: PeerAddress): Promise<Connection> {
    const connection = await this.env.network.connect(address)
    if (this.encrypt === undefined) return connection
    const timer = this.env.timers.after(handshakeMsMax, () => connection.destroy())
    return this.encrypt(connection, address.host).finally(() => timer.cancel())
  }

  async #firstThatAnswers(brokers: readonly PeerAddress[]): Promise<PeerAddress> {
    const reasons: string[] = []
    for (const broker of brokers) {
      try {
        const connection = await this.#connect(broker)
        connection.destroy()
        return broker
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
        reasons.push(`${addressText(broker)}: ${reasonText(error)}`)
      }
    }
    throw new CommandError(reasons.join("; "))
  }

  async #accept(client: Connection, address: PeerAddress): Promise<void> {
    if (this.#connections.size >= connectionsMax) {
      client.destroy()
      return
    }
    try {
      const broker = await this.#connect(address)
      const connection = new TappedConnection(this.#tap, client, broker, address, () =>
        this.#connections.delete(connection),
      )
      this.#connections.add(connection)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      say(this.io, `${addressText(address)}: ${reasonText(error)}; the connection of a client was closed`)
      client.destroy()
    }
  }

  #print(exchange: Exchange): void {
    const { count = Number.POSITIVE_INFINITY, output } = this.flags
    if (this.#printed >= count || !this.isWanted(exchange)) return
    if (this.io.stdout.writableLength > unreadTextMax) {
      this.#leftOut++
      return
    }
    if (this.#leftOut > 0)
      say(this.io, `${this.#leftOut} requests are not printed, because the output is read too slowly`)
    this.#leftOut = 0
    const lines = output === "json" ? [jsonText(exchange)] : exchangeLines(exchange).map(visible)
    this.io.stdout.write(`${lines.join("\n")}\n`)
    if (++this.#printed === count) this.#end()
  }
}

const reasonText = ({ code, message }: NetworkError): string =>
  code === "ECONNREFUSED" ? "nothing listens there" : message
