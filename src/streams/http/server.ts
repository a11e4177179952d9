/** Serves the stores, the description, the metrics and the health of a stream application by HTTP. */
import { createHash, timingSafeEqual } from "node:crypto"
import * as v from "valibot"
import { ConfigError } from "../../client/errors.js"
import { clientErrors } from "../../client/http-problems.js"
import { thrownText } from "../../client/thrown-text.js"
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import type { Env } from "../../core/env/env.js"
import { HttpApi } from "../../core/http/api.js"
import { Occupancy } from "../../core/http/occupancy.js"
import { challenges, Problem } from "../../core/http/problem.js"
import { jsonAnswer, type Route, route } from "../../core/http/route.js"
import { httpListener } from "../../core/http/sockets/listener.js"
import { HttpServer } from "../../core/http/sockets/server.js"
import { InternalErrors } from "../../core/observe/internal-errors.js"
import { describe } from "../plan/describe.js"
import { addressOf, type Router } from "../queries/router.js"
import type { StreamsCore } from "../runtime/core.js"
import type { Endpoint } from "../runtime/options.js"
import { type HttpSettings, settingNames } from "./options.js"
import { askByHttp, peerRoute } from "./peers.js"
import { storeRoutes } from "./store-routes.js"

export interface Served {
  /** Where it listens. */
  readonly endpoint: Endpoint
  close(): Promise<void>
}

export interface ServerParts {
  readonly env: Env
  readonly app: StreamsCore
  readonly router: Router
  readonly http: HttpSettings
  /** The option `applicationServer`. */
  readonly advertised: Endpoint | undefined
}

const bodyBytesMax = 1 << 20
/** How long `close` waits for requests in progress. */
const drainingMs = 1_000

const text = (body: string, parameters = ""): Response =>
  new Response(body, {
    headers: { "content-type": `text/plain; ${parameters}charset=utf-8`, "x-content-type-options": "nosniff" },
  })

function processRoutes(app: StreamsCore): Route[] {
  const description = describe(app.plan)
  const shared = { method: "GET", tag: "Application" } as const
  const plain = (about: string) => ({ 200: { description: about, schema: v.string(), contentTypes: ["text/plain"] } })
  const probe = (name: string, path: string, summary: string, isOk: () => boolean) =>
    route({
      name,
      ...{ ...shared, path, summary, isOpen: true },
      answers: { 200: { description: "Yes, with the state" }, 503: { description: "No, with the state" } },
      handle: () => jsonAnswer({ state: app.state }, isOk() ? 200 : 503),
    })
  return [
    route({
      name: "describeTopology",
      ...{ ...shared, path: "/topology", summary: "Describe the operators, stores and topics" },
      query: v.strictObject({ format: v.optional(v.picklist(["text", "mermaid"])) }),
      answers: plain("The description"),
      handle: ({ query }) => text(description[query.format ?? "text"]),
    }),
    route({
      name: "readMetrics",
      ...{ ...shared, path: "/metrics", summary: "Read the metrics of this process" },
      answers: plain("The text format of Prometheus"),
      handle: () => text(app.metricsText(), "version=0.0.4; "),
    }),
    probe("checkHealth", "/healthz", "Ask whether this process works", () => app.error === undefined),
    probe("checkReadiness", "/readyz", "Ask whether all tasks of this process run", () => app.state === "running"),
  ]
}

const digest = (secret: string): Buffer => createHash("sha256").update(secret).digest()

function withToken(each: Route, token: string | undefined): Route {
  if (token === undefined || each.isOpen === true) return each
  const expected = digest(token)
  return {
    ...each,
    problems: { ...each.problems, 401: "the header Authorization does not have the token" },
    async run(context, readBody) {
      const sent = /^bearer +(\S+)$/i.exec(context.req.header("authorization") ?? "")?.[1] ?? ""
      if (timingSafeEqual(digest(sent), expected)) return each.run(context, readBody)
      throw new Problem({
        ...{ status: 401, slug: "not-authenticated", title: "The caller is not authenticated" },
        ...{ field: "header Authorization", detail: sent === "" ? "the token is missing" : "the token is wrong" },
        remedy: "send Authorization: Bearer TOKEN, with the option http.token of the application",
        ...{ kafka: "SASL_AUTHENTICATION_FAILED", challenges: [challenges.Bearer] },
      })
    },
  }
}

/** Errors: ConfigError if it cannot listen. */
export async function serve({ env, app, router, http, advertised }: ServerParts): Promise<Served> {
  const { plan } = app
  const { host, token, allowed } = http
  const isOnLoopback = isLoopbackHost(host)
  // Other processes send this name. An empty list of a listener for other machines allows all names.
  const ownName = addressOf(advertised ?? http)
    .replace(/:\d+$/, "")
    .toLowerCase()
  const hosts = isOnLoopback || allowed.hosts.length > 0 ? [...allowed.hosts, ownName] : []
  const routes = [...storeRoutes(plan, router), ...processRoutes(app), peerRoute(plan, router)]
  const occupancy = new Occupancy()
  const api = new HttpApi(
    env,
    routes.map((each) => withToken(each, token)),
    {
      ...{ version: "1", bodyBytesMax, occupancy, mount: undefined, isOnLoopback, settingNames },
      errors: clientErrors,
      allowed: { ...allowed, hosts },
      about: {
        title: "Ottla stream application",
        description:
          "Read the stores of a stream application. Each process answers for all of them. Times are milliseconds since " +
          `1970. Errors are application/problem+json (RFC 9457).${token === undefined ? "" : " Send the header Authorization: Bearer TOKEN."}`,
      },
    },
  )
  const server = new HttpServer(new InternalErrors(env))
  server.handle(httpListener(api, { keepsGlobals: true }))
  const { port } = await server.listen({ host, port: http.port }, bodyBytesMax).catch((error: unknown) => {
    throw new ConfigError(
      `http: cannot listen at ${addressOf(http)}: ${thrownText(error)}. Choose another port or host`,
    )
  })
  router.askProcess = env.web && askByHttp(env.web, plan.applicationId, token)
  return {
    endpoint: { host, port },
    async close() {
      server.stopAccepting()
      await occupancy.empty(env.timers, drainingMs)
      server.close()
    },
  }
}
