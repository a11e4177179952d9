/**
 * Answers `/healthz`, `/readyz` and `/metrics` without a broker: during the start, on a controller, and on the
 * listeners of `ottla.monitoring.listeners`.
 */
import type { IncomingMessage } from "node:http"
import { acceptsHost, type OriginRules } from "../../core/http/origin.js"
import { probeTarget } from "../../core/http/sockets/connections.js"
import type { HttpListenerFunction } from "../../core/http/sockets/server.js"
import { exposition, expositionType, type Series } from "../../core/observe/exposition.js"
import { type Check, readinessAnswer, withoutDetails } from "../../core/observe/health.js"

export interface ProbeRules extends OriginRules {
  /** Metrics and the details of checks need a login or the password, which only a running broker can check. */
  readonly isSecret: boolean
}

export interface Probed {
  samples(): Promise<readonly Series[]>
  readiness(): readonly Check[] | Promise<readonly Check[]>
}

type Answer = readonly [status: number, type: string, body: string | Buffer]

const json = (status: number, body: unknown): Answer => [status, "application/json", JSON.stringify(body)]
const text = (status: number, body: string): Answer => [status, "text/plain; charset=utf-8", `${body}\n`]

async function answerOf(
  probed: Probed,
  rules: ProbeRules,
  { url = "", method, headers }: IncomingMessage,
): Promise<Answer | undefined> {
  const name = method === "GET" || method === "HEAD" ? probeTarget.exec(url)?.[1] : undefined
  if (name === undefined) return undefined
  if (headers.host !== undefined && !acceptsHost(rules, headers.host))
    return text(403, "this host name is not in ottla.http.allowed.hosts")
  if (name === "healthz") return json(200, { status: "alive" })
  if (name === "metrics") return rules.isSecret ? undefined : [200, expositionType, exposition(await probed.samples())]
  const checks = await probed.readiness()
  const { status, body } = readinessAnswer(rules.isSecret ? withoutDetails(checks) : checks)
  return json(status, body)
}

/** `others` gets all other requests. Without it they get status 404. */
export function probeListener(probed: Probed, rules: ProbeRules, others?: HttpListenerFunction): HttpListenerFunction {
  const served = rules.isSecret
    ? "/healthz and /readyz; for /metrics of a controller with security or a password, set ottla.monitoring.listeners"
    : "/healthz, /readyz and /metrics"
  return (incoming, outgoing) =>
    answerOf(probed, rules, incoming).then(
      (answer) => {
        if (answer === undefined && others !== undefined) return others(incoming, outgoing)
        const [status, type, body] = answer ?? text(404, `this listener serves only ${served}`)
        return outgoing.writeHead(status, { "content-type": type, "content-length": Buffer.byteLength(body) }).end(body)
      },
      () => outgoing.writeHead(500).end(),
    )
}
