/** The request with which one process of an application reads a page of a store from another one: both sides. */
import * as v from "valibot"
import type { Web } from "../../core/env/env.js"
import { Problem } from "../../core/http/problem.js"
import { jsonAnswer, type Route, route } from "../../core/http/route.js"
import type { Plan } from "../plan/plan.js"
import { checkRead } from "../queries/app-reader.js"
import { QueryError } from "../queries/local-stores.js"
import { pageEntriesMax } from "../queries/pages.js"
import { type AskProcess, addressOf, type Router } from "../queries/router.js"
import { answering, storeNamed } from "./store-routes.js"

const path = "/internal/page"
/** A page has 1 MiB and one more entry, and JSON needs up to six characters for a byte. */
const answerBytesMax = 128 << 20

const text = v.optional(v.string())
const time = v.optional(v.number())
const count = v.pipe(v.number(), v.integer(), v.minValue(0))

const requestSchema = v.strictObject({
  applicationId: v.string(),
  store: v.string(),
  partitions: v.array(count),
  read: v.union([
    v.strictObject({ kind: v.literal("entry"), key: v.string(), asOf: time }),
    v.strictObject({ kind: v.literal("window"), key: v.string(), start: v.number(), end: v.number() }),
    v.strictObject({ kind: v.literal("range"), from: text, to: text, prefix: text }),
    v.strictObject({ kind: v.literal("windows"), key: text, from: time, to: time }),
  ]),
  limit: v.pipe(count, v.minValue(1), v.maxValue(pageEntriesMax)),
  reverse: v.optional(v.boolean()),
  after: text,
  lagMax: v.optional(count),
})

const pageSchema = v.object({
  partitions: v.array(count),
  entries: v.array(v.tuple([v.string(), v.string(), v.number()])),
  hasMore: v.boolean(),
})

export const peerRoute = (plan: Plan, router: Router): Route =>
  route({
    name: "readOwnPartitions",
    method: "POST",
    path,
    tag: "Internal",
    summary: "Read the partitions of a store that this process has",
    description: "Only for the processes of the application. The format may change.",
    body: requestSchema,
    answers: { 200: { description: "The encoded entries" } },
    problems: { 404: "there is no such store", 421: "this process belongs to another application" },
    handle: ({ body: { applicationId, ...request } }) =>
      answering(async () => {
        if (applicationId !== plan.applicationId) {
          const detail = `this is a process of ${plan.applicationId}`
          throw new Problem({ status: 421, slug: "other-application", title: "The application is another one", detail })
        }
        checkRead(storeNamed(plan, request.store).store, request.read)
        return jsonAnswer(await router.readHere(request))
      }),
  })

/** After these statuses, the same or a new owner may answer. */
const temporary = new Set([404, 421, 429, 502, 503, 504])

export const askByHttp =
  (web: Web, applicationId: string, token: string | undefined): AskProcess =>
  async (endpoint, request, timeoutMs) => {
    const { status, body } = await web.request(`http://${addressOf(endpoint)}${path}`, {
      headers: { "content-type": "application/json", ...(token !== undefined && { authorization: `Bearer ${token}` }) },
      ...{ body: JSON.stringify({ applicationId, ...request }), timeoutMs, bytesMax: answerBytesMax },
    })
    if (status === 200) return v.parse(pageSchema, JSON.parse(body.toString()))
    const detail = /"detail":"((?:[^"\\]|\\.){0,400})/.exec(body.toString())?.[1]
    const reason = `status ${status}: ${status === 401 ? "all processes need the same http.token" : (detail ?? "no details")}`
    if (temporary.has(status)) throw new Error(reason)
    throw new QueryError("QUERY_FAILED", `the process at ${addressOf(endpoint)} has refused the query with ${reason}`)
  }
