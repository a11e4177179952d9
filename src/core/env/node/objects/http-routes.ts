/** Keeps the connections of the S3 client, and leads them through the proxy of the settings or of the variables. */
import { Agent as PlainAgent, request as plainRequest } from "node:http"
import { type AgentOptions, type RequestOptions, Agent as TlsAgent, request as tlsRequest } from "node:https"
import { BlockList, isIP } from "node:net"
import type { Duplex } from "node:stream"
import { connect } from "node:tls"
import { unescape as uriDecoded } from "node:querystring"
import { urlToHttpOptions } from "node:url"
import type { AccountSources } from "./aws-account.js"
import type { ConnectOptions } from "./http-exchange.js"
import { S3Failure } from "./s3-failures.js"
import type { Texts } from "./signature.js"

type Variables = AccountSources["variables"]

const connectionsMax = 64
/** Servers close a connection that is unused for longer. */
const unusedConnectionMs = 4000
const pooled: AgentOptions = { keepAlive: true, maxSockets: connectionsMax, timeout: unusedConnectionMs }

const isTls = (url: URL): boolean => url.protocol === "https:"
const withoutBrackets = (host: string): string => host.replace(/^\[|\]$/g, "")

/** An entry of NO_PROXY is `*`, a network such as 10.0.0.0/8, or a host with its subdomains and an optional port. */
function isExempt(url: URL, entry: string): boolean {
  const host = withoutBrackets(url.hostname)
  const [, network = "", bits] = /^(.+)\/(\d+)$/.exec(entry) ?? []
  if (isIP(network) !== 0) {
    const [family, bitsMax] = isIP(network) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const)
    const list = new BlockList()
    list.addSubnet(network, Math.min(bitsMax, Number(bits)), family)
    return list.check(host, family)
  }
  const [, name = entry, port] = /^([^:]+|\[.+\]):(\d+)$/.exec(entry) ?? []
  if (port !== undefined && port !== (url.port || (isTls(url) ? "443" : "80"))) return false
  return name === "*" || `.${host}`.endsWith(`.${withoutBrackets(name).replace(/^\*?\./, "")}`)
}

/** Undefined: the connection is direct. Errors: S3Failure. */
export function proxyFor(url: URL, setting: string | undefined, variables: Variables): URL | undefined {
  if (setting !== undefined) return setting === "none" ? undefined : new URL(setting)
  const textOf = (name: string): string => variables[name.toLowerCase()] || variables[name] || ""
  const variable = isTls(url) ? "HTTPS_PROXY" : "HTTP_PROXY"
  const value = textOf(variable)
  if (value === "") return undefined
  const exempt =
    textOf("NO_PROXY")
      .toLowerCase()
      .match(/[^\s,]+/g) ?? []
  if (exempt.some((entry) => isExempt(url, entry))) return undefined
  const address = value.includes("://") ? value : `http://${value}`
  if (/^https?:/i.test(address) && URL.canParse(address)) return new URL(address)
  // The value may contain a password.
  throw new S3Failure("settings", `the variable ${variable} is not the address of an HTTP proxy`)
}

function toProxy(proxy: URL, path: string, headers: Texts): RequestOptions {
  const { protocol, port, username, password } = proxy
  const hostname = withoutBrackets(proxy.hostname)
  const login = Buffer.from(uriDecoded(`${username}:${password}`)).toString("base64")
  const all = username === "" ? headers : { ...headers, "proxy-authorization": `Basic ${login}` }
  // Otherwise Node would expect the certificate of the host in the header.
  return { protocol, hostname, port, path, headers: all, servername: isIP(hostname) === 0 ? hostname : "" }
}

/** TLS reaches from here to the store, so the proxy sees neither credentials nor records. */
class TunnelAgent extends TlsAgent {
  constructor(
    private readonly proxy: URL,
    private readonly silenceMsMax: number,
    options: AgentOptions,
  ) {
    super(options)
  }

  override createConnection(
    { host, port, servername, connecting }: ConnectOptions,
    done: (error: Error | null, socket?: Duplex) => void,
  ): undefined {
    const { proxy, silenceMsMax } = this
    const target = `${isIP(host!) === 6 ? `[${host}]` : host}:${port}`
    const options = {
      ...toProxy(proxy, target, { host: target }),
      method: "CONNECT",
      agent: false,
      timeout: silenceMsMax,
    }
    const request = (isTls(proxy) ? tlsRequest : plainRequest)(options)
    const cancel = (): void => void request.destroy(new S3Failure("unavailable", "the proxy has not answered in time"))
    connecting.addEventListener("abort", cancel)
    request.on("timeout", cancel).on("error", done)
    request.on("connect", ({ statusCode = 0 }, socket) => {
      connecting.removeEventListener("abort", cancel)
      socket.setTimeout(0)
      if (statusCode === 200) return done(null, connect({ socket, host: host!, servername }))
      socket.destroy()
      done(
        new S3Failure(
          statusCode >= 500 ? "unavailable" : "settings",
          `the proxy refuses the connection with ${statusCode}`,
        ),
      )
    })
    request.end()
    if (connecting.aborted) cancel()
  }
}

export class HttpRoutes {
  readonly #plain = new PlainAgent(pooled)
  readonly #tls = new TlsAgent(pooled)
  #tunnel: TunnelAgent | undefined
  /** Host and port of the proxy of the last request, for messages. */
  lastProxy: string | undefined

  constructor(
    private readonly setting: string | undefined,
    private readonly variables: Variables,
    private readonly silenceMsMax: number,
  ) {}

  /** Of `url`, only the origin counts. */
  optionsFor(url: URL, path: string, headers: Texts, needsNewConnection: boolean): RequestOptions {
    const proxy = proxyFor(url, this.setting, this.variables)
    this.lastProxy = proxy?.host
    const { protocol, hostname, port } = urlToHttpOptions(url)
    const direct = { protocol, hostname, port, path, headers }
    if (proxy !== undefined && isTls(url)) {
      this.#tunnel ??= new TunnelAgent(proxy, this.silenceMsMax, pooled)
      return { ...direct, agent: needsNewConnection ? new TunnelAgent(proxy, this.silenceMsMax, {}) : this.#tunnel }
    }
    const pool = isTls(proxy ?? url) ? this.#tls : this.#plain
    const options = proxy === undefined ? direct : toProxy(proxy, url.origin + path, headers)
    return { ...options, agent: needsNewConnection ? false : pool }
  }

  close(): void {
    for (const agent of [this.#plain, this.#tls, this.#tunnel]) agent?.destroy()
  }
}
