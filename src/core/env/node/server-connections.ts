/**
 * Ends the connections of servers that have stopped listening. Node's `close` would wait for them without a limit.
 *
 * Node's diagnostics channels report the connections of all servers. So this also works for a server inside a
 * framework, and for one that a function closes.
 */
import { subscribe } from "node:diagnostics_channel"
import type { Server as HttpServer, ServerResponse } from "node:http"
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from "node:http2"
import { Server, type Socket } from "node:net"

/** Both times begin when a server stops listening. */
export interface ConnectionLimits {
  /** For event streams, WebSockets and idle connections. They also stay while a request runs. */
  readonly streamsMs: number
  /** For running requests, and for connections whose work is unknown. */
  readonly requestsMs: number
}

interface Watched {
  /** Each with its latest response of HTTP/1. */
  readonly sockets: Map<Socket, ServerResponse | undefined>
  readonly sessions: Set<Http2Session>
  /** The open streams of HTTP/2, each with the headers of its request. */
  readonly streams: Map<ServerHttp2Stream, IncomingHttpHeaders>
  stoppedMs?: number
}

export class ServerConnections {
  readonly #servers = new Map<Server & Partial<Pick<HttpServer, "closeAllConnections">>, Watched>()
  #limits: ConnectionLimits

  constructor(limits: ConnectionLimits) {
    this.#limits = limits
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

  /** The longest time holds for all servers, because it is not known which part closes which. */
  allow(requestsMs: number): void {
    if (requestsMs > this.#limits.requestsMs) this.#limits = { ...this.#limits, requestsMs }
  }

  /** Does nothing unless `server` is a server that listens. Without this call, its next connection makes it known. */
  watch(server: unknown): Watched | undefined {
    if (!(server instanceof Server)) return undefined
    if (this.#servers.has(server) || !server.listening) return this.#servers.get(server)
    const watched: Watched = { sockets: new Map(), sessions: new Set(), streams: new Map() }
    const addSession = (session: Http2Session): void => {
      watched.sessions.add(session.once("close", () => watched.sessions.delete(session)))
    }
    const addStream = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
      // The first session begins before its connection makes the server known.
      if (stream.session !== undefined && !watched.sessions.has(stream.session)) addSession(stream.session)
      watched.streams.set(stream, headers)
      stream.once("close", () => watched.streams.delete(stream))
    }
    this.#servers.set(server, watched)
    server.on("session", addSession).prependListener("stream", addStream)
    server.once("close", () => this.#servers.delete(server.off("session", addSession).off("stream", addStream)))
    return watched
  }

  /** Ends the connections whose time is over. Returns whether a stopped server has some that may still finish. */
  endOverdue(): boolean {
    const { streamsMs, requestsMs } = this.#limits
    let isWaiting = false
    for (const [server, watched] of this.#servers) {
      if (server.listening) continue
      watched.stoppedMs ??= performance.now()
      const waitedMs = performance.now() - watched.stoppedMs
      const running = [...watched.sockets.values()].filter(isRunning)
      // Both tell the caller to send no further request on this connection.
      for (const response of running) response.shouldKeepAlive = false
      for (const session of watched.sessions) session.close()
      const isHttp = server.closeAllConnections !== undefined || "updateSettings" in server
      const endsStreams =
        isHttp && waitedMs >= streamsMs && running.length === 0 && [...watched.streams].every(isEndless)
      // A session then ends by itself, when it has sent the rest of its responses.
      if (endsStreams) for (const stream of watched.streams.keys()) stream.destroy()
      if ((endsStreams && watched.sessions.size === 0) || waitedMs >= requestsMs)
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
  // `getHeader` does not know the headers of `writeHead`. Only the text of the head has them.
  const head = (response as { _header?: string | null })._header ?? ""
  const type = response.getHeader("content-type") ?? /\r\ncontent-type: *(.*)/i.exec(head)?.[1]
  return !isEventStream(response.req.method, type ?? response.req.headers.accept)
}

/** An event stream or a WebSocket of HTTP/2. */
const isEndless = ([stream, headers]: readonly [ServerHttp2Stream, IncomingHttpHeaders]): boolean =>
  headers[":protocol"] === "websocket" || isEventStream(headers[":method"], sentTypeOf(stream) ?? headers.accept)

const sentTypeOf = ({ sentHeaders }: ServerHttp2Stream): unknown =>
  Object.entries(sentHeaders ?? {}).find(([name]) => name.toLowerCase() === "content-type")?.[1]

/** A stream in reply to a POST is a result that ends. */
const isEventStream = (method: string | undefined, type: unknown): boolean =>
  method === "GET" && String(type).startsWith("text/event-stream")
