/**
 * Routes for health checks and metrics.
 *
 * A gateway is ready if a request that is sent now can be served. An unknown state counts as not ready.
 */
import * as v from "valibot"
import { jsonAnswer, type Route, route } from "../../../core/http/route.js"
import { exposition, expositionType } from "../../../core/observe/exposition.js"
import { readinessAnswer } from "../../../core/observe/health.js"
import { visibleSeries } from "../callers/visible-metrics.js"
import type { Services } from "../services.js"

const checksSchema = v.strictObject({
  status: v.picklist(["ready", "not ready"]),
  checks: v.array(v.strictObject({ name: v.string(), ok: v.boolean(), detail: v.string() })),
})

export function probeRoutes({ probes, hasSecurity, lookup }: Services): Route[] {
  return [
    route({
      name: "checkHealth",
      method: "GET",
      path: "/healthz",
      isOpen: true,
      tag: "Operate",
      summary: "Check whether the process runs",
      answers: { 200: { description: "The process runs.", schema: v.strictObject({ status: v.literal("alive") }) } },
      handle: () => jsonAnswer({ status: "alive" }),
    }),
    route({
      name: "checkReadiness",
      method: "GET",
      path: "/readyz",
      isOpen: true,
      tag: "Operate",
      summary: "Check whether requests can be served",
      answers: {
        200: { description: "Requests can be served.", schema: checksSchema },
        503: { description: "Requests cannot be served; the checks contain the reason.", schema: checksSchema },
      },
      async handle() {
        const { status, body } = readinessAnswer(await probes.readiness())
        return jsonAnswer(body, status)
      },
    }),
    route({
      name: "readMetrics",
      method: "GET",
      path: "/metrics",
      tag: "Operate",
      summary: "Metrics for Prometheus",
      answers: {
        200: { description: "Text in the exposition format 0.0.4.", schema: v.string(), contentTypes: ["text/plain"] },
      },
      async handle() {
        const all = await probes.samples()
        return new Response(exposition(hasSecurity ? await visibleSeries(all, lookup) : all), {
          headers: { "content-type": expositionType },
        })
      },
    }),
  ]
}
