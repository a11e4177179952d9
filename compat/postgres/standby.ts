/**
 * Runs a primary and its synchronous standby behind one address, and fails over without closing a connection.
 *
 * The address is that of a proxy. It stands for a name that is moved to the standby after the primary has vanished.
 */
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { freePort } from "../work.js"
import { PostgresServer } from "./server.js"

export class FailingDatabase implements AsyncDisposable {
  readonly #proxy = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket))
  readonly #sockets = new Set<Socket>()
  /** Undefined: new connections get no response. */
  #target: PostgresServer | undefined

  private constructor(
    private readonly port: number,
    private readonly primary: PostgresServer,
    private readonly standby: PostgresServer,
  ) {
    this.#target = primary
  }

  static async start(): Promise<FailingDatabase> {
    const primary = await PostgresServer.start()
    const database = new FailingDatabase(await freePort(), primary, await primary.startStandby())
    await once(database.#proxy.listen(database.port, "127.0.0.1"), "listening")
    return database
  }

  /** The server that takes writes, for connections past the proxy. */
  get server(): PostgresServer {
    return this.#target ?? this.standby
  }

  urlOf(database: string): string {
    return `${Object.assign(new URL(this.primary.urlOf(database)), { port: this.port })}`
  }

  #accept(socket: Socket): void {
    const upstream = this.#target && connect({ host: "127.0.0.1", port: this.#target.port, noDelay: true })
    for (const [from, to] of [
      [socket, upstream],
      [upstream, socket],
    ]) {
      if (from === undefined) continue
      this.#sockets.add(from)
      from.on("close", () => this.#sockets.delete(from))
      from.on("error", () => from.readableFlowing && to?.destroy())
      if (to !== undefined) from.pipe(to)
    }
  }

  /** Resolves when the standby is promoted, which begins `outageMs` after the primary has vanished. */
  async failOver(outageMs: number): Promise<void> {
    this.#target = undefined
    for (const socket of this.#sockets) socket.unpipe().pause()
    this.primary.signal("SIGKILL")
    await sleep(outageMs)
    await this.standby.promote()
    this.#target = this.standby
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#proxy.close()
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all([this.primary, this.standby].map((server) => server[Symbol.asyncDispose]()))
  }
}
