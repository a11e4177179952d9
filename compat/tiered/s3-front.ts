/** A server in front of a real S3 server, which lets it behave as another service does. */
import { once } from "node:events"
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request, type ServerResponse } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { signed } from "../../src/core/env/node/objects/signature.js"
import { freePort } from "../work.js"
import type { S3Server } from "./s3-servers.js"

export interface Behaviour {
  readonly tls?: { readonly key: string; readonly cert: string }
  /** Undefined: the real server answers. */
  answer?(asked: IncomingMessage): readonly [status: number, headers?: Record<string, string>] | undefined
  /** With it, the service ignores checksums. It can change the body of a PUT. */
  damage?(body: Buffer, path: string): void
}

export interface Front {
  readonly port: number
  /** The headers of the real server's answers with bytes of a segment. */
  readonly reads: IncomingHttpHeaders[]
  ownAnswers: number
  close(): void
}

function withoutChecksums(server: S3Server, { method, url, headers }: IncomingMessage): IncomingHttpHeaders {
  const [path, query = ""] = url!.split("?")
  const kept = Object.entries(headers).filter(([name]) => /^(host|range|if-none-match|x-amz-meta-.*)$/.test(name))
  const unsigned = { method: method!, path: path!, query, headers: Object.fromEntries(kept) as Record<string, string> }
  const { credentials, region } = server.settings()
  return signed(unsigned, credentials!, region!, Date.now())
}

export async function startFront(server: S3Server, { tls, answer, damage }: Behaviour): Promise<Front> {
  const serve = async (asked: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url: path = "" } = asked
    let body = Buffer.concat(await asked.toArray())
    const own = answer?.(asked)
    if (own !== undefined) {
      front.ownAnswers++
      return void response.writeHead(own[0], own[1]).end()
    }
    if (method === "PUT") damage?.(body, path)
    else if (damage !== undefined) body = Buffer.from(String(body).replace(/<ChecksumCRC32C>[^>]*>/g, ""))
    const headers = damage === undefined ? asked.headers : withoutChecksums(server, asked)
    const onward = request({ host: "127.0.0.1", port: server.port, method, path, headers }).end(body)
    const [real] = (await once(
      onward.on("error", () => {}),
      "response",
    )) as [IncomingMessage]
    if (real.statusCode === 206 && path.endsWith(".seg")) front.reads.push(real.headers)
    real.pipe(response.writeHead(real.statusCode!, real.headers))
  }
  const listener = tls === undefined ? createServer() : createTlsServer(tls)
  listener.on("request", (asked, response) => void serve(asked, response).catch(() => response.destroy()))
  const close = (): void => listener.close().closeAllConnections()
  const front: Front = { port: await freePort(), reads: [], ownAnswers: 0, close }
  await once(listener.listen(front.port, "127.0.0.1"), "listening")
  return front
}
