/**
 * Serves a list of routes by HTTP, with their OpenAPI document and its page.
 *
 * Does for each request what does not depend on the route: limits, checks of the origin, CORS, errors as problem
 * responses, counters. It has no sockets: `fetch` answers one request.
 */
import type { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { type Context, Hono } from "hono"
import { nothingAllowed } from "../config/http-allowed.js"
import type { Env } from "../env/env.js"
import { docsPage, docsPolicy, docsStyle } from "./docs-page.js"
import { corsOf } from "./cors.js"
import { RouteCounts, type RouteUsage } from "./counts.js"
import { type Admission, type Gate, type Sender, senderAt } from "./gate.js"
import { type Mount, type MountedAnswer, type MountedRequest, targetOf } from "./mount.js"
import type { Occupancy } from "./occupancy.js"
import { openApiDocument } from "./openapi.js"
import { checkOrigin, type OriginRules, routedPath } from "./origin.js"
import { headerOf, senderOf, type SimpleAnswer, type SimpleRequest, SimpleRoutes } from "./simple-requests.js"
import { defect, type KnownErrors, Problem, stopping } from "./problem.js"
import { cutBody, readWhole } from "./request-body.js"
import { plainProblem, problemAnswer, responseOf, type Route } from "./route.js"

type AnyMount = Mount<MountedAnswer>

/** A path with the encoded name `.` or `..`, which `Request` resolves like a folder. */
const dotName = /^[^?]*\/(%2e){1,2}([/?]|$)/i

export interface HttpApiOptions extends OriginRules {
  readonly version: string
  readonly errors: KnownErrors
  /** For the OpenAPI document. Default: those of the gateway. */
  readonly about?: { readonly title: string; readonly description: string }
  readonly bodyBytesMax: number
  readonly occupancy: Occupancy
  /** It gets the requests that it owns. With a gate, that of the sender answers them. */
  readonly mount: Mount | undefined
  /** It gets the requests that it owns, before `mount`, and identifies their senders itself. It has no CORS. */
  readonly openMount?: AnyMount | undefined
  /** Undefined: there is no authentication. */
  readonly gate?: Gate | undefined
}

/** What a route finds in `context.env`. */
export interface Bindings {
  readonly socket: SimpleRequest["socket"]
  readonly path: string
  readonly isForwarded?: boolean
}

export class HttpApi {
  readonly #app = new Hono<{ Bindings: Bindings }>({
    getPath: (_request, options) => options!.env!.path,
  })
  readonly #counts = new Map<Route | AnyMount, RouteCounts>()
  readonly #plainRoutes: SimpleRoutes
  #isStopping = false

  constructor(
    private readonly env: Env,
    readonly routes: readonly Route[],
    private readonly options: HttpApiOptions,
  ) {
    this.#plainRoutes = new SimpleRoutes(routes, options, options.bodyBytesMax)
    this.#serve()
  }

  /** Answers one request. `sentUrl`: as in the first line of the request. Never rejects. */
  async fetch(request: Request, socket?: SimpleRequest["socket"], sentUrl = ""): Promise<Response> {
    const { bodyBytesMax, openMount, allowed } = this.options
    const { path, query } = targetOf((dotName.test(sentUrl) ? sentUrl : request.url).split("#", 1)[0]!)
    const header = (name: string) => request.headers.get(name) ?? undefined
    const mount = this.#ownerOf(path, header)
    const cors = corsOf(mount !== undefined && mount === openMount ? nothingAllowed : allowed, request.method, header)
    let response: Response
    try {
      const routed = mount === undefined ? routedPath(path) : path
      checkOrigin(request, this.options, () => this.#isPage(routed))
      if (cors.isPreflight) response = new Response(null, { status: 204 })
      else if (mount === undefined) response = await this.#app.fetch(request, { socket, path: routed })
      else {
        const target = { method: request.method, path, query, header }
        const readBody = (taken: Taken) => readWhole(request, bodyBytesMax, taken)
        response = responseOf(await this.#mounted(mount, target, socket, readBody))
      }
    } catch (error) {
      const problem = this.#problemOf(error)
      response = mount === undefined ? problemAnswer(problem) : responseOf(mount.refusal(problem))
    }
    for (const name in cors.headers) response.headers.set(name, cors.headers[name]!)
    return response
  }

  /** Answers a request whose origin another node has checked. That node also counts it. Never rejects. */
  async answerForwarded(request: Request, path: string, remoteAddress: string): Promise<Response> {
    return this.#app.fetch(request, { socket: { remoteAddress }, path, isForwarded: true })
  }

  /**
   * Answers common requests like `fetch`, with much less processor time. Undefined: call `fetch`. `readBody` is called
   * at most once; it resolves with the declared number of bytes, or rejects if the connection has ended. Never rejects.
   */
  answerPlain(request: SimpleRequest, readBody: () => Promise<Buffer>): Promise<MountedAnswer> | undefined {
    const bodyOf = (bytes: number, taken: Taken): Promise<Buffer> => {
      taken(bytes)
      return readBody().catch(() => {
        throw cutBody()
      })
    }
    const call = this.#plainRoutes.find(request)
    if (call !== undefined) {
      const { route, topic, bodyBytes } = call
      return this.#routed(
        route,
        () => senderOf(request),
        async (own, taken) => own.plain!(topic, await bodyOf(bodyBytes, taken), request),
        itself,
      )
    }
    const header = (name: string) => headerOf(request, name)
    const { path, query } = targetOf(request.url)
    const mount = this.#ownerOf(path, header)
    const body = mount && this.#plainRoutes.bodyOf(request.rawHeaders)
    if (body === undefined || !request.url.startsWith("/")) return undefined
    return this.#mounted(mount!, { method: request.method, path, query, header }, request.socket, (taken) =>
      bodyOf(body.bytes, taken),
    )
  }

  #ownerOf(path: string, header: MountedRequest["header"]): AnyMount | undefined {
    const { openMount, mount } = this.options
    if (openMount?.owns(path, header)) return openMount
    return mount?.owns(path, header) ? mount : undefined
  }

  #mounted(
    mount: AnyMount,
    { method, path, query, header }: Omit<MountedRequest, "body" | "address">,
    socket: SimpleRequest["socket"],
    readBody: (taken: Taken) => Promise<Buffer>,
  ): Promise<MountedAnswer> {
    const address = socket?.remoteAddress ?? ""
    const sender = () => senderAt(address, header)
    return this.#counted<MountedAnswer>(
      mount,
      mount === this.options.openMount ? undefined : sender,
      (admission, taken) =>
        (admission?.mount ?? mount).answer({ method, path, query, address, header, body: () => readBody(taken) }),
      (problem) => mount.refusal(problem),
    )
  }

  #routed<A extends { readonly status: number }>(
    route: Route,
    sender: () => Sender,
    work: (own: Route, taken: Taken) => Promise<A>,
    answerOf: (problem: SimpleAnswer) => A,
    isForwarded = false,
  ): Promise<A> {
    const { errors } = this.options
    return this.#counted(
      isForwarded ? undefined : route,
      route.isOpen === true ? undefined : sender,
      (admission, taken) => work(admission?.routes[this.routes.indexOf(route)] ?? route, taken),
      (problem, error) =>
        answerOf(
          plainProblem(route.isStoring === true ? errors.storingProblem(problem, errors.storedOf(error)) : problem),
        ),
    )
  }

  #serve(): void {
    for (const mount of [this.options.mount, this.options.openMount])
      if (mount !== undefined) this.#counts.set(mount, new RouteCounts(mount.name))
    for (const each of this.routes) {
      const path = each.path.replace(/\{(\w+)\}/g, ":$1")
      this.#counts.set(each, new RouteCounts(`${each.method} ${each.path}`))
      const { bodyBytesMax } = this.options
      this.#app.on(each.method, [path, `/v1${path}`], (context) =>
        this.#routed(
          each,
          () => senderIn(context),
          async (own, taken) => {
            if (each.isAnswerTaken === true && context.req.method === "HEAD")
              throw wrongMethod("HEAD", each.path, [each.method])
            return own.run(context, () => readWhole(context.req.raw, bodyBytesMax, taken))
          },
          responseOf,
          context.env.isForwarded,
        ),
      )
    }
    const { version, gate, about } = this.options
    const document = openApiDocument(this.routes, version, gate !== undefined, about)
    const documentText = JSON.stringify(document, null, 2)
    const page = docsPage(document)
    const styleHash = createHash("sha256").update(docsStyle).digest("base64")
    const pageHeaders = {
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": docsPolicy.replace("STYLE", styleHash),
      "x-content-type-options": "nosniff",
      "referrer-policy": "no-referrer",
    }
    const guarded = (answer: (context: Context) => Response) => (context: Context) =>
      gate?.guardsAllPaths === true
        ? this.#counted(
            undefined,
            () => senderIn(context),
            async () => answer(context),
            (problem) => problemAnswer(problem),
          )
        : answer(context)
    this.#app.on(
      "GET",
      ["/openapi.json", "/v1/openapi.json"],
      guarded(() => new Response(documentText, { headers: { "content-type": "application/json" } })),
    )
    this.#app.on(
      "GET",
      ["/docs", "/v1/docs"],
      guarded(() => new Response(page, { headers: pageHeaders })),
    )
    this.#app.notFound(guarded((context) => problemAnswer(this.#whyNotFound(context))))
    this.#app.onError((error) => problemAnswer(this.#problemOf(error)))
  }

  /**
   * Carries out a request within the limits. An error becomes the response. `work` reports the bytes of a body before
   * it stores them. Without `sender` the request needs no credentials.
   */
  async #counted<A extends { readonly status: number }>(
    target: Route | AnyMount | undefined,
    sender: (() => Sender) | undefined,
    work: (admission: Admission | undefined, taken: Taken) => Promise<A>,
    answerOf: (problem: Problem, error: unknown) => A,
  ): Promise<A> {
    const { gate } = this.options
    let { occupancy } = this.options
    const beganMs = this.env.clock.monotonicMs()
    let bytesTaken = 0
    let isIn = false
    let answer: A
    let admission: Admission | undefined
    try {
      if (this.#isStopping) throw stopping()
      if (gate !== undefined && sender !== undefined) admission = await gate.admit(sender())
      occupancy = admission?.occupancy ?? occupancy
      occupancy.enter()
      isIn = true
      answer = await work(admission, (bytes) => {
        occupancy.takeBytes(bytes)
        bytesTaken += bytes
      })
    } catch (error) {
      answer = answerOf(this.#problemOf(error), error)
    } finally {
      admission?.release()
      if (isIn) occupancy.leave()
      if (bytesTaken > 0) occupancy.giveBytes(bytesTaken)
    }
    if (target !== undefined) this.#counts.get(target)!.answered(answer.status, this.env.clock.monotonicMs() - beganMs)
    return answer
  }

  #problemOf(error: unknown): Problem {
    const problem = this.options.errors.problemOf(error)
    if (problem !== undefined) return problem
    this.env.log.log("error", "an HTTP request failed", {
      error: error instanceof Error ? (error.stack ?? error.message) : String(error),
    })
    return defect()
  }

  /** Whether a link on another site may open this path: reading it changes nothing. */
  #isPage(path: string): boolean {
    const plainPath = path.replace(/^\/v1(?=\/)/, "")
    return !this.routes.some((each) => each.isAnswerTaken === true && matches(each.path, plainPath))
  }

  #whyNotFound({ req }: Context): Problem {
    const path = req.path.replace(/^\/v1(?=\/)/, "")
    const allowed = this.routes.filter((each) => matches(each.path, path)).map(({ method }) => method)
    if (allowed.length > 0) return wrongMethod(req.method, path, allowed)
    const plainPath = path.replace(/\/$/, "")
    const isSlashTooMuch = this.routes.some((each) => matches(each.path, plainPath))
    return new Problem({
      status: 404,
      slug: "no-such-path",
      title: "The path does not exist",
      field: "path",
      detail: `${path} is not a path of this API`,
      remedy: isSlashTooMuch ? `omit the slash at the end: ${plainPath}` : "GET /docs lists all paths",
    })
  }

  usage(): Map<string, RouteUsage> {
    return new Map([...this.#counts.values()].map((counts) => [counts.route, counts.usage()]))
  }

  /** Refuses new requests from now on. */
  stop(): void {
    this.#isStopping = true
  }
}

/** Reports bytes before they are stored. Errors: Problem 429. */
type Taken = (bytes: number) => void
const itself = (answer: SimpleAnswer): SimpleAnswer => answer

const senderIn = ({ env, req }: Context<{ Bindings: Bindings }>): Sender => ({
  ...senderAt(env.socket?.remoteAddress, (name) => req.header(name)),
  isForwarded: env.isForwarded,
})

const wrongMethod = (method: string, path: string, allowed: readonly string[]): Problem =>
  new Problem({
    status: 405,
    slug: "wrong-method",
    title: "The method is not allowed for this path",
    field: "method",
    detail: `${path} does not support ${method}`,
    remedy: `use ${allowed.join(" or ")}`,
    allow: allowed.join(", "),
  })

const matches = (pattern: string, path: string): boolean =>
  new RegExp(`^${pattern.replace(/[.]/g, "\\.").replace(/\{\w+\}/g, "[^/]+")}$`).test(path)
