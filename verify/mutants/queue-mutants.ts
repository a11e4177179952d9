/**
 * Deliberate faults in queues, of the client and of the broker.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string, story = ""): Mutant => ({
  name: `queue: ${name}`,
  edits: [{ file: `client/queue/${file}`, find, replace }],
  workload: "queue",
  story,
})

const ofBroker = (name: string, file: string, find: string, replace: string, story: string): Mutant => ({
  ...one(name, file, find, replace, story),
  edits: [{ file, find, replace }],
})

const ofJobs = (name: string, file: string, find: string, replace: string, story = ""): Mutant => ({
  ...ofBroker(name, file, find, replace, story),
  workload: "jobs",
})

const ofOutcomes = (name: string, file: string, find: string, replace: string, story: string): Mutant => ({
  ...ofBroker(name, `broker/share/${file}.js`, find, replace, story),
  workload: "outcomes",
})

const [withResults, withPriorities] = ['"results":true', '"priorities":true']
const withPlaces = '"places":{'
const withTinyBudget = '"budget":"tiny"'
const calm = '"faults":"calm"'

export const queueMutants: readonly Mutant[] = [
  ofOutcomes("due jobs do not go round", "due-turns", "this.#from = batch.lastOffset + 1;", "", '"priorities":false'),
  ofOutcomes("all jobs have one priority", "job-order", "priorityOf(job)", "0", withPriorities),
  ofOutcomes("a cancelled job has no outcome", "unique-jobs", "this.onCancelled(offset)", "void 0", withResults),
  ofOutcomes("a waiter does not look for a later job", "job-states", "scan.jobs.unfinishedOf(name)", "[]", withResults),
  ofOutcomes("a waiter does not look for a redrive", "job-outcomes", "doubted.length === 0", "true", withResults),
  ofOutcomes(
    "a job is finished without waiting for its outcome",
    "share-partition",
    "if (reports.size > 0) await Promise.all(new Set(reports.values()));",
    "",
    withResults,
  ),
  ofJobs(
    "tenants share starts, not places",
    "broker/share/job-choice.js",
    "this.running.of(tenantId) + ",
    "",
    withPlaces,
  ),
  ofJobs(
    "each broker counts the places of tenants alone",
    "client/queue/share-member.js",
    "this.reports.forFetchOf(session, this.routes.fetching, nowMs)",
    "[]",
    withPlaces,
  ),
  ofJobs(
    "a tenant keeps its turn",
    "broker/share/job-order.js",
    "if (lane === void 0 || lane.size === 0) return;",
    "return;",
  ),
  ofJobs(
    "a running job gets no successor",
    "broker/share/unique-jobs.js",
    "if (window.isTaken(before)) this.#precedes(key, before)",
    "if (window.isTaken(before)) return window.drop(offset)",
  ),
  {
    ...ofJobs(
      "a job passes those of its key that are aside",
      "broker/share/kept-jobs.js",
      "this.#filter.mayHave(hashOfName(name))",
      "false",
    ),
    story: withTinyBudget,
  },
  ofOutcomes(
    "a waiter does not look for jobs that are aside",
    "job-states",
    "!scan.ask(name)",
    "false",
    withTinyBudget,
  ),
  ofJobs(
    "a new leader reads only new keys",
    "broker/share/key-scan.js",
    "this.offset = loaded.window.runs.start",
    "this.offset = loaded.window.runs.end",
  ),
  ofJobs(
    "a new leader does not wait for the limit",
    "broker/share/rate-limit.js",
    "this.unknownUntilMs > sinceMs",
    "false",
  ),
  ofJobs("a tick is sent although another instance was faster", "client/schedule/tick-log.js", "!isFirst || ", ""),
  ofJobs(
    "an instance waits for the tick of another rule",
    "client/schedule/schedule.js",
    "own?.nextMs ??",
    "state?.nextMs ??",
  ),
  ofJobs("a redrive ignores unique", "client/queue/redrive/outdated.js", "unique === null", "true"),
  ofBroker(
    "retention does not wait",
    "broker/storage/deletion/segment-deletion.js",
    ", this.#common.keptFrom)",
    ")",
    '"time"',
  ),
  {
    name: "queue: compaction does not wait",
    // It checks when it plans a run, and again before it replaces segments.
    edits: [
      { file: "broker/storage/compaction/log-compaction.js", find: "common.keptFrom, ", replace: "" },
      { file: "broker/storage/compaction/log-compaction.js", find: "common.keptFrom < mappedEnd", replace: "false" },
    ],
    workload: "queue",
    story: '"compact"',
  },
  ofBroker(
    "leaves out letters",
    "broker/queues/letter-batches.js",
    "letters.push(letter)",
    "letters = [letter]",
    '"size"',
  ),
  one(
    "accepts before the handler",
    "queue-run.js",
    "const called =",
    "job.delivery.lock.acknowledge(Ack.accept); const called =",
  ),
  one(
    "rejects before the dead letter is stored",
    "queue-run.js",
    "await storeLetter(",
    "delivery.lock.acknowledge(Ack.reject); await storeLetter(",
    '"requestFaults":true',
  ),
  one("calls the handler beyond its attempts", "queue-run.js", " || deliveryCount > this.#attempts.count", ""),
  one("releases without the delay", "queue-run.js", "releaseAfter(lock, delayMs)", "releaseAfter(lock, 0)", calm),
  one("does not renew locks", "lock-keeper.js", "isDue && lock.isKept", "false", calm),
  one("asks each broker for all records", "fetch-plan.js", "free -= asked;", "free -= 0;", `"brokers":3,${calm}`),
  one("joins acknowledgements of different types", "share-partition.js", "last?.acknowledgeTypes[0] === type", "last"),
  one(
    "accepts a record whose handler a stop has ended",
    "delivery.js",
    "acknowledge(Ack.release);",
    "acknowledge(Ack.accept);",
  ),
  one("does not hold a record that comes too early", "share-member.js", "dueMs > env.clock.wallMs()", "false"),
  one("does not set where the group starts", "define-queue.js", "fromStart: this.#fromStart", "fromStart: false"),
]
