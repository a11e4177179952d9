/** `ottla queue job`: prints the state of the job of one key, or waits for its result. */
import { isUtf8 } from "node:buffer"
import { isForbidden } from "../../../client/queue/redrive/letters.js"
import { readGroupSettings } from "../../../client/queue/group-settings.js"
import type { StoredStatus } from "../../../client/queue/job-status.js"
import { refuseOtherBrokers } from "../../../client/queue/rules.js"
import { statusWithin } from "../../../client/queue/status-within.js"
import { plural } from "../../../core/base/format.js"
import { exitCodes, NotFoundError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { commandTimeoutMs, runSession, type Session, type SessionFlags } from "../../command/session.js"
import { jsonText, printLines } from "../output.js"

export interface JobFlags extends SessionFlags {
  readonly topic?: string
  readonly key?: string
  readonly wait: boolean
  readonly output: "text" | "json"
}

const topicsSetting = "ottla.queue.topics"

/** A waiter would wait a minute for a job with a misspelt name. */
async function checkNames({ client, admin }: Session, group: string, topic: string): Promise<void> {
  await refuseOtherBrokers(client.cluster, "the states and results of jobs")
  const { error } = (await admin.describeTopics([topic]))[0]!
  if (error !== undefined) throw error
  // A waiter needs no permission to read the group's settings.
  const own = await readGroupSettings(admin, group, [topicsSetting], new AbortController().signal).catch(
    (error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)),
  )
  if (own === undefined) return
  const topics = own[topicsSetting]?.split(",")
  if (topics === undefined) throw new NotFoundError(`there is no queue ${group}. ottla queue list shows the queues`)
  if (!topics.includes(topic)) throw new NotFoundError(`the queue ${group} does not read the topic ${topic}`)
}

function rowOf({ state, attempts, notBefore, result, reason }: StoredStatus) {
  const resultEncoding = !result || isUtf8(result) ? "utf8" : "base64"
  const text = result === null ? "null" : result?.toString(resultEncoding)
  const progress = { attempts: attempts ?? null, notBefore: notBefore ?? null }
  return { state, ...progress, result: text ?? null, resultEncoding, reason: reason ?? null }
}

/** The words after "the job". */
function textOf({ state, attempts, notBefore, result, reason, last }: StoredStatus): string {
  const until = notBefore === undefined ? "" : ` until ${new Date(notBefore).toISOString()}`
  const count = attempts ? ` (${plural(attempts, "attempt")})` : ""
  const start = `${state === "failed" ? "has failed" : `is ${state}${until}`}${count}`
  if (last !== undefined) return `${start}, because ${reason}. The last job, which -o json shows, ${textOf(last)}`
  if (state !== "done" || result !== undefined) return reason === undefined ? start : `${start}: ${reason}`
  return `${start}, but ${reason === undefined ? "its worker has reported no result" : `its result cannot be stored: ${reason}`}`
}

export const job = (io: Io, { topic, key, wait, output, ...flags }: JobFlags, group: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { client, env, say } = session
    if (topic === undefined || key === undefined) throw new UsageError("name the job with --topic and --key")
    await checkNames(session, group, topic)
    const asked = client.job({ group, topic, key })
    const status = await (wait
      ? asked.storedOutcome()
      : statusWithin(env.timers, asked, { answerMsMax: commandTimeoutMs }))
    const row = rowOf(status)
    const { state, result } = row
    if (output === "json") printLines(io, [jsonText({ ...row, last: status.last ? rowOf(status.last) : null }, 2)])
    else if (!wait) printLines(io, [state])
    else if (row.resultEncoding === "base64" && !io.stdout.isTTY) io.stdout.write(status.result!)
    else if (result !== null) printLines(io, [row.resultEncoding === "base64" ? `base64:${result}` : result])
    const saysMore = wait ? result === null : textOf(status) !== `is ${state}`
    if (output === "text" && saysMore) say(`the job ${textOf(status)}`)
    const lacksResult = wait && result === null && row.reason !== null
    return lacksResult || ["failed", "cancelled", "unknown"].includes(state) ? exitCodes.failed : exitCodes.ok
  })
