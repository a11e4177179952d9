/**
 * Implements `Network` (`env.ts`): listens and connects with TCP of the operating system.
 *
 * Connections are in `connection.ts`. A listener that cannot accept connections, because there are no file descriptors
 * left, logs this from time to time and continues. Its open connections are not affected.
 */
import * as net from "node:net"
import { type Connection, type Listener, type Logger, type Network, NetworkError } from "../env.js"
import { NodeConnection, networkError } from "./connection.js"
import { type FoundAddresses, type HostAddresses, hostAddresses } from "./host-addresses.js"
import { descriptorOf } from "./internals.js"
import { tcpKeepAlive } from "./keep-alive.js"
import { listenAtEach } from "./listen-addresses.js"
import type { Native } from "./native.js"
import type { BufferPool } from "../../base/buffer-pool.js"
import { RegionBuffers } from "./region-buffers.js"

/** Number of connections that the kernel accepts before the program does. The kernel has its own limit. */
const defaultBacklog = 4096
/** Time between log lines about missing file descriptors. */
const complaintIntervalMs = 1000

export class NodeNetwork implements Network {
  readonly #regions: RegionBuffers

  constructor(
    readonly native: Native | undefined,
    readonly log: Logger,
    buffers?: BufferPool,
    private readonly hosts: HostAddresses = hostAddresses,
  ) {
    this.#regions = new RegionBuffers(buffers)
  }

  async listen(
    { host, port, backlog = defaultBacklog }: { host: string; port: number; backlog?: number },
    accept: (connection: Connection) => void,
  ): Promise<Listener> {
    try {
      const listeners = await listenAtEach(host, port, (address, at) => this.#listenAt(address, at, backlog, accept))
      return {
        host: listeners[0]!.host,
        port: listeners[0]!.port,
        close: async () => {
          await Promise.all(listeners.map((listener) => listener.close()))
        },
      }
    } catch (error) {
      throw networkError(error as NodeJS.ErrnoException)
    }
  }

  #listenAt(
    address: string,
    wantedPort: number,
    backlog: number,
    accept: (connection: Connection) => void,
  ): Promise<Listener> {
    const server = net.createServer({ pauseOnConnect: true, noDelay: true, allowHalfOpen: true, ...tcpKeepAlive })
    let complainedMs = Number.NEGATIVE_INFINITY
    server.on("connection", (socket) => {
      // The connection was closed before it was handled.
      if (socket.destroyed || socket.remoteAddress === undefined) socket.destroy()
      else accept(this.#connection(socket))
    })
    return new Promise((resolve, reject) => {
      server.once("error", reject)
      server.listen({ host: address, port: wantedPort, backlog }, () => {
        server.off("error", reject)
        server.on("error", (error: NodeJS.ErrnoException) => {
          const nowMs = performance.now()
          if (nowMs - complainedMs < complaintIntervalMs) return
          complainedMs = nowMs
          this.log.log("warn", "cannot accept a connection", { code: error.code, port })
        })
        const bound = server.address() as net.AddressInfo
        const { port } = bound
        // Connections inherit it. That is faster than the change in `NodeConnection`, after they have begun with BBR.
        const fd = descriptorOf(server)
        if (fd !== undefined && (bound.address === "127.0.0.1" || bound.address === "::1")) this.native?.useReno(fd)
        const close = () =>
          new Promise<void>((closed) => {
            // The port is free immediately. The callback of `close` would wait for the last connection.
            server.close()
            setImmediate(closed)
          })
        resolve({ host: bound.address, port, close })
      })
    })
  }

  connect({ host, port }: { host: string; port: number }, signal?: AbortSignal): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const socket = new net.Socket({ allowHalfOpen: true, noDelay: true })
      const giveUp = () => socket.destroy(new NetworkError("ECANCELED", `connect ECANCELED ${host}:${port}`))
      const failed = (error: NodeJS.ErrnoException) => {
        signal?.removeEventListener("abort", giveUp)
        reject(networkError(error))
      }
      let newer: FoundAddresses["newer"]
      const lookup: net.LookupFunction = (name, { all }, done) =>
        void this.hosts.find(name).then(
          (found) => {
            const { address, family } = found.addresses[0]!
            newer = found.newer
            if (all === true) done(null, [...found.addresses])
            else done(null, address, family)
          },
          (error: NodeJS.ErrnoException) => done(error, []),
        )
      signal?.addEventListener("abort", giveUp)
      socket.once("error", failed)
      socket.pause()
      socket.connect({ host, port, lookup }, () => {
        signal?.removeEventListener("abort", giveUp)
        socket.off("error", failed)
        socket.setKeepAlive(true, tcpKeepAlive.keepAliveInitialDelay)
        const { remoteAddress } = socket
        const connection = this.#connection(socket)
        void newer?.then((addresses) => {
          connection.hasOldAddress = addresses?.every(({ address }) => address !== remoteAddress) === true
        })
        resolve(connection)
      })
    })
  }

  prepare(host: string): void {
    if (host !== "" && net.isIP(host) === 0) this.hosts.prepare(host)
  }

  #connection(socket: net.Socket): NodeConnection {
    return new NodeConnection(socket, this.native, this.#regions)
  }
}
