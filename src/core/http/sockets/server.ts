/**
 * The sockets of the HTTP API: addresses, connection limits and time limits.
 *
 * They open before the gateway is loaded. Until then its requests get status 503.
 */
import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import type { Duplex } from "node:stream"
import { type HttpAllowed, nothingAllowed } from "../../config/http-allowed.js"
import type { HttpListener } from "../../config/http-listeners.js"
import { listenAtEach } from "../../env/node/listen-addresses.js"
import type { InternalErrors } from "../../observe/internal-errors.js"
import { corsOf } from "../cors.js"
import { HttpConnections } from "./connections.js"
import {
  asBytes,
  headersTooLarge,
  malformed,
  problemType,
  type Refusal,
  starting,
  tooManyConnections,
  tooSlow,
  unknownExpectation,
} from "./refusals.js"
import type { HttpTls } from "./tls-server.js"
import { tcpKeepAlive } from "../../env/node/keep-alive.js"

/** An exception or a rejected promise is an internal error, which closes the connection. */
export type HttpListenerFunction = (incoming: IncomingMessage, outgoing: ServerResponse) => unknown

/** Calls a listener, and passes its exception or the rejection of its promise to `failed`. */
export function callListener(
  listener: HttpListenerFunction,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  failed: (error: unknown) => void,
): void {
  try {
    const result = listener(incoming, outgoing)
    if (result instanceof Promise) result.catch(failed)
  } catch (error) {
    failed(error)
  }
}

/** Time limit for the headers of a request, against slow attacks (slowloris). */
const headersTimeoutMs = 10_000
/** Time limit for a whole body. The gateway limits streams of lines itself, which may take longer. */
const bodyTimeoutMsDefault = 300_000
const headersCheckIntervalMs = 2000
/** Time for a client to read its refusal. It may never close the connection itself. */
const lingerMs = 2000
const keepAliveTimeoutMs = 60_000
/** The longest name of a group needs 96 KiB in a path. */
const headerBytesMax = 128 << 10
const headersMax = 100

const linesType = /^\s*application\/x-ndjson\s*(;|$)/i

/** Ends a request whose body takes too long. */
function limitBody(incoming: IncomingMessage, timeoutMs: number): void {
  const { headers, socket } = incoming
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0
  if (!hasBody || linesType.test(headers["content-type"] ?? "")) return
  const tooLate = () =>
    refuse(
      Object.assign(new Error("the body has exceeded its time limit"), { code: "ERR_HTTP_REQUEST_TIMEOUT" }),
      socket,
    )
  const timer = setTimeout(tooLate, timeoutMs)
  const stop = () => clearTimeout(timer)
  incoming.once("end", stop).once("close", stop)
}

const answer = (outgoing: ServerResponse, { status, body }: Refusal, headers = {}): void => {
  outgoing.writeHead(status, { "content-type": problemType, "content-length": body.length, ...headers }).end(body)
}

/** Tells the client to try again. Pages of allowed origins can read the response. */
export const refuseForNow =
  (allowed: HttpAllowed, refusal: Refusal = starting): HttpListenerFunction =>
  ({ method = "", headers }, outgoing) => {
    const cors = corsOf(allowed, method, (name) => headers[name]?.toString())
    if (cors.isPreflight) outgoing.writeHead(204, cors.headers).end()
    else answer(outgoing, refusal, { "retry-after": "1", ...cors.headers })
  }

/** Lets requests wait for their handler. */
export const whenLoaded =
  (loading: Promise<{ readonly listener: HttpListenerFunction }>): HttpListenerFunction =>
  (incoming, outgoing) =>
    loading.then(({ listener }) => listener(incoming, outgoing))

/** Responds to malformed or slow requests and closes the connection. */
function refuse(error: NodeJS.ErrnoException, socket: Duplex): void {
  // A response has already started on this socket, so nothing else may be written.
  const { _httpMessage: begun } = socket as { _httpMessage?: ServerResponse }
  if (!socket.writable || begun?.headersSent === true) return void socket.destroy(error)
  const { code } = error
  setTimeout(() => socket.destroy(), lingerMs).unref()
  socket.end(
    asBytes(
      code === "HPE_HEADER_OVERFLOW" ? headersTooLarge : code === "ERR_HTTP_REQUEST_TIMEOUT" ? tooSlow : malformed,
    ),
  )
}

export class HttpServer {
  readonly #servers: Server[] = []
  #listener = refuseForNow(nothingAllowed)

  constructor(
    private readonly internalErrors: InternalErrors,
    private readonly bodyTimeoutMs = bodyTimeoutMsDefault,
    private readonly connections: HttpConnections = new HttpConnections(),
  ) {}

  /** Sets the handler of all requests. Before that they get status 503. */
  handle(listener: HttpListenerFunction): void {
    this.#listener = listener
  }

  /** Resolves with the address. Rejects with the system's error and its `code`. */
  async listen(listener: HttpListener, bodyBytesMax: number, tls?: HttpTls): Promise<HttpListener> {
    const listening = await listenAtEach(listener.host, listener.port, async (address, at) => {
      const server = await this.#listenAt(address, at, bodyBytesMax, tls)
      return { server, port: (server.address() as AddressInfo).port, close: () => server.close() }
    })
    this.#servers.push(...listening.map(({ server }) => server))
    return { ...listener, port: listening[0]!.port }
  }

  async #listenAt(address: string, port: number, bodyBytesMax: number, tls: HttpTls | undefined): Promise<Server> {
    const create: (options: ServerOptions, listener: HttpListenerFunction) => Server =
      tls === undefined ? createServer : (await import("./tls-server.js")).createTlsServer.bind(undefined, tls)
    const server = create(
      {
        headersTimeout: headersTimeoutMs,
        connectionsCheckingInterval: headersCheckIntervalMs,
        // Node would also end a request whose body still arrives.
        requestTimeout: 0,
        keepAliveTimeout: keepAliveTimeoutMs,
        maxHeaderSize: headerBytesMax,
        requireHostHeader: true,
        noDelay: true,
        ...tcpKeepAlive,
      },
      (incoming, outgoing) => this.#serve(incoming, outgoing),
    )
    server.on("connection", (socket) => this.connections.accept(socket))
    server.on("clientError", refuse)
    server.on("checkExpectation", (_incoming, outgoing) => answer(outgoing, unknownExpectation))
    server.on("checkContinue", (incoming, outgoing) => {
      // A client that asks before it sends (Expect) gets the refusal of a body that is too large.
      if (!(Number(incoming.headers["content-length"]) > bodyBytesMax)) outgoing.writeContinue()
      this.#serve(incoming, outgoing)
    })
    server.maxHeadersCount = headersMax
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject)
      server.listen(port, address, () => {
        // The system could not accept a connection, for example without file descriptors. The listener continues.
        server.off("error", reject).on("error", (error) => this.internalErrors.report(error, { port }))
        resolve()
      })
    })
    return server
  }

  #serve(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    callListener(this.#admitAndAnswer, incoming, outgoing, (error) => {
      this.internalErrors.report(error, { address: socket.remoteAddress })
      socket.destroy()
    })
  }

  readonly #admitAndAnswer: HttpListenerFunction = (incoming, outgoing) => {
    const admission = this.connections.admit(incoming)
    if (admission !== "served") outgoing.shouldKeepAlive = false
    if (admission === "refused") return answer(outgoing, tooManyConnections, { "retry-after": "1" })
    limitBody(incoming, this.bodyTimeoutMs)
    return this.#listener(incoming, outgoing)
  }

  /** Refuses new connections and closes idle ones. */
  stopAccepting(): void {
    for (const server of this.#servers) {
      server.close()
      server.closeIdleConnections()
    }
  }

  close(): void {
    for (const server of this.#servers.splice(0)) {
      server.close()
      server.closeAllConnections()
    }
  }
}
