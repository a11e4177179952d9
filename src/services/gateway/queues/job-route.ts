/** The HTTP route that returns the state and the outcome of a job by its key, and can wait for its ending. */
import { isUtf8 } from "node:buffer"
import * as v from "valibot"
import { problemOf } from "../../../client/http-problems.js"
import type { StoredStatus } from "../../../client/queue/job-status.js"
import { statusWithin } from "../../../client/queue/status-within.js"
import { compactJson } from "../../../core/http/json-text.js"
import { badField, stopping } from "../../../core/http/problem.js"
import { integerText, type Route, route, textAnswer } from "../../../core/http/route.js"
import { groupNameSchema } from "../groups/group-routes.js"
import { pollTimeoutMsMax } from "../limits.js"
import { topicNameSchema } from "../records/payload.js"
import { keyBase64Schema } from "../records/read-routes.js"
import { isJson } from "../records/record-text.js"
import type { Services } from "../services.js"

/** For a state that needs no waiting. */
const answerMsMax = 15_000

const described = <S extends v.GenericSchema>(schema: S, text: string) => v.pipe(schema, v.description(text))

const integer = v.pipe(v.number(), v.integer())

const knownJobFields = {
  state: described(
    v.picklist(["delayed", "ready", "running", "done", "failed", "cancelled", "unknown"]),
    "unknown: the queue has no unfinished job and no outcome for the key, or the job may be in an outbox",
  ),
  attempts: described(v.optional(integer), "Those that have begun since the job was sent or redriven"),
  notBefore: described(v.optional(integer), "When a delayed job gets ready, in milliseconds since 1970"),
  result: described(v.optional(v.unknown()), "Of a job that is done, if its worker has reported JSON"),
  resultBase64: described(v.optional(v.string()), "Instead of `result`, if the bytes are not JSON"),
  reason: described(v.optional(v.string()), "Why the job has failed, has no result, or is unknown"),
}

const jobSchema = v.pipe(
  v.strictObject({
    ...knownJobFields,
    last: described(
      v.optional(v.strictObject(knownJobFields)),
      "The ending of the key's last job, if an outbox has sent it. The state is unknown then, because a later job may be in that outbox.",
    ),
  }),
  v.title("Job"),
)

export const jobRoute = (services: Services): Route =>
  route({
    name: "describeJob",
    method: "GET",
    path: "/queues/{group}/job",
    tag: "Queues",
    summary: "Get the state and the result of a job",
    description:
      "For a queue with results. With timeout_ms, it responds when the job has ended, or with its state after this time.",
    params: v.strictObject({ group: groupNameSchema }),
    query: v.strictObject({
      topic: topicNameSchema,
      key: described(v.optional(v.string()), "The key of the job"),
      key_base64: keyBase64Schema,
      timeout_ms: described(v.optional(integerText("timeout_ms", 0, pollTimeoutMsMax)), "Default: 0"),
    }),
    answers: { 200: { description: "The state, also of a job that has failed or is unknown.", schema: jobSchema } },
    problems: {
      400: "a field is invalid, or the queue keeps no results",
      404: "the topic does not exist",
      429: "too many streams and waiting requests are open",
      503: "the brokers do not keep this key now, or none can be reached",
      504: "the brokers have not responded in time",
    },
    async handle({ params: { group }, query, signal }) {
      const { topic, key: text, key_base64: encoded, timeout_ms: waitMs = 0 } = query
      if ((text === undefined) === (encoded === undefined))
        throw badField("key", "write exactly one of key and key_base64", "write the key with which the job was sent")
      const { env, client, lookup, occupancy, queues } = services
      await (lookup.known(topic) ?? lookup.find(topic))
      const job = client.job({ group, topic, key: text ?? Buffer.from(encoded!, "base64") })
      const ended = AbortSignal.any([signal(), queues.closed])
      // A waiter asks the brokers again and again, so it counts like a stream.
      if (waitMs > 0) occupancy.takeStream()
      try {
        const status = await statusWithin(env.timers, job, { waitMs, answerMsMax, signal: ended })
        const response = textAnswer(jsonOf(status))
        response.headers.set("cache-control", "no-store")
        return response
      } catch (error) {
        throw ended.aborted ? stopping() : inHttpTerms(error)
      } finally {
        if (waitMs > 0) occupancy.endStream()
      }
    },
  })

/** The result keeps its text, because parsing would round its numbers. */
function jsonOf({ result, last, ...fields }: StoredStatus): string {
  const withMember = (name: string, json: string) => `${JSON.stringify(fields).slice(0, -1)},"${name}":${json}}`
  if (last !== undefined) return withMember("last", jsonOf(last))
  if (result === undefined) return JSON.stringify(fields)
  const text = result === null ? "null" : isUtf8(result) ? result.toString() : ""
  if (isJson(text)) return withMember("result", compactJson(text))
  return JSON.stringify({ ...fields, resultBase64: result!.toString("base64") })
}

function inHttpTerms(error: unknown): unknown {
  const problem = problemOf(error)
  const { code } = error as { code?: string }
  if (code === "TIMED_OUT") return problem?.with({ remedy: "repeat the request" }) ?? error
  if (code === "KEYS_EXCEEDED")
    return problem?.with({
      status: 503,
      slug: "not-now",
      title: "Not possible at present",
      remedy: "try again later",
    })
  if (code === "INVALID_CONFIG" || code === "UNSUPPORTED_VERSION")
    return problem?.with({ status: 400, field: "group", remedy: "name a queue with results, on Ottla's brokers" })
  return error
}
