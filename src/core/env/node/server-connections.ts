/**
 * Ends the connections of servers that have stopped listening. Node's `close` would wait for them without a limit.
 *
 * Node's diagnostics channels report the connections of all servers. So this also works for a server inside a
 * framework, and for one that a function closes.
 */
import { subscribe } from "node:diagnostics_channel"
import type { Server as HttpServer, ServerResponse } from "node:http"
import type { Http2Session } from "node:http2"
import { Server, type Socket } from "node:net"

/** Both times begin when a server stops listening. */
export interface ConnectionLimits {
  /** For event streams, WebSockets and idle connections of HTTP/1. They also stay while a request runs. */
  readonly streamsMs: number
  /** For running requests, and for connections whose work is unknown. */
  readonly requestsMs: number
}

interface Watched {
  /** Each with its latest response of HTTP/1. */
  readonly sockets: Map<Socket, ServerResponse | undefined>
  readonly sessions: Set<Http2Session>
  stoppedMs?: number
}

export class ServerConnections {
  readonly #servers = new Map<Server & Partial<Pick<HttpServer, "closeAllConnections">>, Watched>()

  constructor(private readonly limits: ConnectionLimits) {
    const add = (message: unknown): void => {
      const { socket, response } = message as { socket: Socket & { server?: unknown }; response?: ServerResponse }
      const watched = this.watch(socket.server)
      if (watched === undefined || socket.destroyed) return
      if (!watched.sockets.has(socket)) socket.once("close", () => watched.sockets.delete(socket))
      watched.sockets.set(socket, response)
      if (response !== undefined && watched.stoppedMs !== undefined) response.shouldKeepAlive = false
    }
    subscribe("net.server.socket", add)
    subscribe("http.server.request.start", add)
  }

  /** Does nothing unless `server` is a server that listens. Without this call, its next connection makes it known. */
  watch(server: unknown): Watched | undefined {
    if (!(server instanceof Server)) return undefined
    if (this.#servers.has(server) || !server.listening) return this.#servers.get(server)
    const watched: Watched = { sockets: new Map(), sessions: new Set() }
    const addSession = (session: Http2Session): void => {
      watched.sessions.add(session.once("close", () => watched.sessions.delete(session)))
    }
    this.#servers.set(server, watched)
    server.on("session", addSession).once("close", () => this.#servers.delete(server.off("session", addSession)))
    return watched
  }

  /** Ends the connections whose time is over. Returns whether a stopped server has some that may still finish. */
  endOverdue(): boolean {
    const { streamsMs, requestsMs } = this.limits
    let isWaiting = false
    for (const [server, watched] of this.#servers) {
      if (server.listening) continue
      watched.stoppedMs ??= performance.now()
      const waitedMs = performance.now() - watched.stoppedMs
      const running = [...watched.sockets.values()].filter(isRunning)
      // Both tell the caller to send no further request on this connection.
      for (const response of running) response.shouldKeepAlive = false
      for (const session of watched.sessions) session.close()
      const hasOnlyStreams = server.closeAllConnections !== undefined && running.length === 0
      if (waitedMs >= (hasOnlyStreams ? streamsMs : requestsMs))
        for (const socket of watched.sockets.keys()) socket.destroy()
      if (waitedMs < requestsMs) isWaiting = true
      else {
        console.error(`closeOnSignal: a server still has connections after ${requestsMs} ms. They are closed`)
        // This reaches the requests that began before the server was watched.
        server.closeAllConnections?.()
        this.#servers.delete(server)
      }
    }
    return isWaiting
  }
}

/** An event stream does not count, because it never finishes. */
function isRunning(response: ServerResponse | undefined): response is ServerResponse {
  if (response === undefined || response.writableFinished) return false
  // A stream in reply to a POST is a result that ends. `getHeader` does not know the headers of `writeHead`.
  const { method, headers } = response.req
  const type = String(response.getHeader("content-type") ?? headers.accept)
  return method !== "GET" || !type.startsWith("text/event-stream")
}
