/** Connects an HTTP API, which uses objects of the Fetch standard, to the requests of `node:http`. */
import { getRequestListener } from "@hono/node-server"
import type { HttpApi } from "../api.js"
import { answerPlain } from "./answer-plain.js"
import { malformed, problemType } from "./refusals.js"
import type { HttpListenerFunction } from "./server.js"

/** `keepsGlobals`: the global Request and Response are not replaced by faster ones, because other code uses them. */
export function httpListener(
  api: Pick<HttpApi, "fetch" | "answerPlain">,
  { keepsGlobals = false } = {},
): HttpListenerFunction {
  const listener = getRequestListener((request, { incoming }) => api.fetch(request, incoming.socket, incoming.url), {
    overrideGlobalObjects: !keepsGlobals,
    // HTTP/1.0 requests have no host name. Health checks of load balancers use it, browsers do not.
    hostname: "localhost",
    errorHandler: () =>
      new Response(malformed.body, { status: malformed.status, headers: { "content-type": problemType } }),
  })
  return (incoming, outgoing) => answerPlain(api, incoming, outgoing) ?? listener(incoming, outgoing)
}
