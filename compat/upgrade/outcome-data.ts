/** Writes and checks the outcomes of jobs, which exist since 8bed9e6. */
import type { JobError } from "ottla/client"
import { expectEqual } from "../work.js"
import { type DataKind, type Stage, waitFor, waitMsMax } from "./stage.js"

const [group, topic] = ["reporting", "reported"]
/** The results topic has only the hash of a key of more than 64 bytes. */
const longKey = "long".repeat(20)
const expected = {
  done: 'done {"of":"done"}',
  [longKey]: `done {"of":"${longKey}"}`,
  failed: "failed JOB_FAILED Error: it fails",
  cancelled: "cancelled JOB_CANCELLED",
}

async function outcomeOf({ client }: Stage, key: string): Promise<string> {
  const job = client.job({ group, topic, key })
  const ending = await job
    .result({ signal: AbortSignal.timeout(waitMsMax) })
    .then(JSON.stringify, ({ code, reason }: JobError) => (code === "JOB_FAILED" ? `${code} ${reason}` : code))
  return `${await job.state()} ${ending}`
}

async function expectOutcomes(stage: Stage): Promise<void> {
  for (const [key, outcome] of Object.entries(expected))
    expectEqual(await outcomeOf(stage, key), outcome, `the outcome of the job ${key}`)
}

const jobOutcomes: DataKind = async (old) => {
  await old.createTopic(topic)
  await old.producer.sendAll([
    ...["done", longKey, "failed"].map((key) => ({ topic, key, value: "job" })),
    { topic, key: "cancelled", value: "job", delay: "1h" },
    { topic, key: "cancelled", value: null },
  ])
  await using worker = old.client.queue({ group, topics: [topic], unique: "last", results: true })
  const working = worker.run(
    ({ key }) => (String(key) === "failed" ? Promise.reject(new Error("it fails")) : { of: String(key) }),
    { retry: { attempts: 1 } },
  )
  const hasEnded = async (): Promise<boolean> => (await old.read(`${group}.results`).catch(() => [])).length >= 4
  await Promise.race([working, waitFor("all jobs have an outcome", hasEnded)])
  await expectOutcomes(old)
  // No worker runs after the upgrade, so no job gets a new outcome.
  return expectOutcomes
}

export const outcomeData: Readonly<Record<string, DataKind>> = { "outcomes of jobs": jobOutcomes }
