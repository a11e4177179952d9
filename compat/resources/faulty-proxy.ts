/** Forwards TCP connections on this machine, and can forget them without closing them or limit their rate. */
import { once } from "node:events"
import { connect, createServer, type Server, type Socket } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { freePort } from "../work.js"

export class FaultyProxy {
  readonly ports: number[] = []
  /** For each connection. */
  readonly bytesPerSecond = { up: Number.POSITIVE_INFINITY, down: Number.POSITIVE_INFINITY }
  readonly #servers: Server[] = []
  readonly #sockets: Socket[] = []
  #generation = 0

  /** Returns the port that leads to `target`. */
  async open(target: number): Promise<number> {
    const port = await freePort()
    const server = createServer({ noDelay: true }, (front) => {
      const back = connect({ port: target, host: "127.0.0.1", noDelay: true })
      this.#carry(front, back, "up")
      this.#carry(back, front, "down")
    })
    await once(server.listen(port, "127.0.0.1"), "listening")
    this.#servers.push(server)
    this.ports.push(port)
    return port
  }

  #carry(from: Socket, to: Socket, direction: "up" | "down"): void {
    const generation = this.#generation
    this.#sockets.push(from)
    from.on("error", () => {}).on("close", () => generation === this.#generation && to.end())
    from.on("data", (bytes: Buffer) => {
      if (generation === this.#generation) to.write(bytes)
      const delayMs = (1000 * bytes.length) / this.bytesPerSecond[direction]
      if (delayMs === 0) return
      from.pause()
      void sleep(delayMs).then(() => from.resume())
    })
  }

  forget(): void {
    this.#generation++
  }

  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
