/** Declares the route that runs SQL and streams its results. */
import * as v from "valibot"
import { typeName } from "../../../core/http/named-schemas.js"
import { badField, Problem } from "../../../core/http/problem.js"
import { problemOf } from "../../../client/http-problems.js"
import { type Route, route } from "../../../core/http/route.js"
import { streamHeaders, streamOf } from "../../../core/http/streams.js"
import { properties } from "../../query/settings.js"
import { noParameters } from "../no-parameters.js"
import type { SqlRuns } from "./sql-runs.js"

const ndjson = "application/x-ndjson"
const heartbeatIntervalMs = 15_000

const settingsSchema = v.pipe(
  v.strictObject(
    Object.fromEntries(Object.entries(properties).map(([name, values]) => [name, v.optional(v.picklist(values))])),
  ),
  v.title("SqlSettings"),
)

const event = (type: string, entries: v.ObjectEntries = {}) =>
  v.pipe(v.strictObject({ type: v.picklist([type]), ...entries }), v.title(`Sql${typeName(type)}Event`))
const eventSchema = v.pipe(
  v.union([
    event("columns", { columns: v.array(v.strictObject({ name: v.string(), type: v.string() })) }),
    event("rows", {
      rows: v.array(v.strictObject({ values: v.record(v.string(), v.unknown()), deleted: v.boolean() })),
    }),
    event("end"),
    event("note", { message: v.string() }),
    event("settings", { settings: settingsSchema }),
    event("done", { skipped: v.number() }),
    event("error", {
      code: v.string(),
      message: v.string(),
      line: v.optional(v.number()),
      column: v.optional(v.number()),
    }),
  ]),
  v.title("SqlEvent"),
)

const invalidSql = (code: string, detail: string): Problem =>
  new Problem({
    status: code === "UNKNOWN_SOURCE" ? 404 : 400,
    slug: "invalid-sql",
    title: "The statement cannot run",
    field: "sql",
    detail,
    remedy: "remove the cause, and send the statement again",
  })

export const sqlRoutes = (runs: SqlRuns, isReadOnly = false): Route[] => [
  route({
    name: "runSql",
    method: "POST",
    path: "/sql",
    query: noParameters,
    tag: "SQL",
    summary: "Run SQL",
    description:
      "Runs statements in the syntax of ksqlDB one after the other, until the first error. Each line of the response is an event. A result is `columns`, any number of `rows`, and `end`. The last event is `done` or `error`; without one, the response is incomplete. An error before the first event is a problem. A push query runs as fast as the client reads, until its LIMIT or until the client disconnects. An empty line is sent every 15 seconds. SET holds for one request: send the object of the event `settings` with the next one.",
    body: v.strictObject({ sql: v.string(), settings: v.optional(settingsSchema) }),
    answers: { 200: { description: "The events.", schema: eventSchema, contentTypes: [ndjson] } },
    problems: {
      400: "a field or a statement is invalid, or the request has an Idempotency-Key",
      404: "a topic, stream, table or query does not exist",
      429: "too many SQL requests are running",
      503: "no broker can be reached",
    },
    async handle({ body: { sql, settings = {} }, context, signal }) {
      if (context.req.header("idempotency-key") !== undefined)
        throw badField(
          "header Idempotency-Key",
          "SQL has no such keys, so a repeated INSERT would store its record again",
          "omit the header, or send the records to /topics/{topic}/messages",
        )
      const run = await runs.start({ sql, settings: settings as Record<string, string>, isReadOnly })
      const stop = (): void => run.stop()
      if (signal().aborted) stop()
      signal().addEventListener("abort", stop, { once: true })
      const events = await run.take(heartbeatIntervalMs)
      const [first] = events
      // The errors of SQL and of the service have no status of their own.
      if (first?.type === "error")
        throw problemOf(run.failure)?.status === 500 ? invalidSql(first.code, first.message) : run.failure
      const headers = { "content-type": ndjson, ...streamHeaders }
      const lines = await run.firstLines(events)
      return new Response(run.isOver ? lines : streamOf(run.lines(lines, heartbeatIntervalMs), stop), { headers })
    },
  }),
]
