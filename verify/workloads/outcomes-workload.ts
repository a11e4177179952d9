/**
 * Tests the order and the outcomes of jobs while workers, waiters and leaders crash.
 *
 * One tenant's import never ends, because its jobs call `later`. Before and after the faults, a job of another tenant,
 * and its retry, must start within a bounded number of deliveries. In between, the jobs of a few keys are sent,
 * replaced and cancelled, each with a waiter. `jobs/outcomes.ts` judges what these get. One job fails and is sent
 * back, after which no waiter may get its failure.
 */
import { dueLeadMax } from "../../src/broker/share/due-turns.js"
import { ClientCore } from "../../src/client/core.js"
import type { ProducerRecord } from "../../src/client/producer-record.js"
import { JobError } from "../../src/client/queue/job.js"
import type { JobContext } from "../../src/client/queue/options.js"
import { attemptsDefault } from "../../src/client/queue/run-setup.js"
import type { ConsumerRecord } from "../../src/client/record.js"
import { pause } from "../../src/core/env/waiting.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { ViolationError } from "../history.js"
import { type HandlerCall, judgeOutcomes, type Sent, type Waited } from "./jobs/outcomes.js"
import { drawBudget, JobsSite, type SiteOptions } from "./jobs/site.js"
import type { Workload } from "./workload.js"

const [group, topic] = ["workers", "jobs"]
const [workers, concurrency] = [2, 2]
/** The handlers of the import need this time, which is far above that of a fetch. */
const importMs = 150
/** The key and the value of the job that fails until a redrive has sent it back. */
const sentBack = "sent-back"

interface OutcomesOptions extends SiteOptions {
  readonly partitions: number
  readonly unique: "first" | "last" | false
  readonly priorities: boolean
  readonly results: boolean
  readonly imported: number
  readonly keys: number
  readonly requests: number
}

function drawOptions(random: SeededRandom): OutcomesOptions {
  const unique = random.pick(["first", "first", "last", "last", false] as const)
  const [priorities, results] = [random.chance(0.7), unique !== false && random.chance(0.9)]
  return {
    ...{ faults: random.pick(["calm", "kills", "kills", "all", "all"] as const), brokers: random.chance(0.4) ? 3 : 1 },
    ...{ partitions: random.between(1, 2), unique, priorities, results, imported: random.between(30, 60) },
    ...{ keys: random.between(1, 5), requests: results ? random.between(10, 40) : 5 },
    ...drawBudget(random),
  }
}

class OutcomesRun {
  readonly #site: JobsSite
  readonly #sent: Sent[] = []
  readonly #calls: HandlerCall[] = []
  readonly #waits: Waited[] = []
  /** The jobs whose waiters have no outcome yet. */
  readonly #waiting = new Set<Sent>()
  /** The handlers that these jobs start crash their machines. */
  readonly #killers = new Set<number>()
  #waiter!: ClientCore
  #deliveries = 0
  /** The values of `#deliveries` at the starts of the current probe. */
  #probeStarts: number[] = []
  #isImporting = false

  constructor(
    private readonly world: World,
    private readonly options: OutcomesOptions,
  ) {
    this.#site = new JobsSite(world, options)
  }

  async run(): Promise<Record<string, number>> {
    const { world, options } = this
    const site = this.#site
    const { cluster, observer } = site
    await cluster.start()
    await observer.createTopics({ [topic]: options.partitions })
    const client = new ClientCore(cluster.observer.env, { bootstrap: cluster.internalBootstrap })
    const producer = client.producer()
    const send = (record: Omit<ProducerRecord, "topic">) => producer.send({ topic, ...record })
    const machines = [...Array.from({ length: workers }, (_, at) => `worker-${at}`), "waiter"].map((name) =>
      world.addNode(name),
    )
    cluster.applications.push(...machines)
    for (const machine of machines) this.#start(machine)
    await this.#probe(send, "before")
    await Promise.all([
      this.#request(send),
      options.results && this.#redrive(client, send),
      options.faults !== "calm" && site.disturb(machines, (each) => this.#start(each)),
    ])
    await site.eventually("waiters get no outcome", async () => this.#waiting.size === 0)
    await this.#finished(client)
    for (const last of Map.groupBy(this.#sent, ({ key }) => key).values())
      this.#wait(last.findLast((each) => !each.isTombstone))
    await site.eventually("late waiters get no outcome", async () => this.#waiting.size === 0)
    await this.#probe(send, "after")
    if (options.unique !== false) {
      const letters = await observer.records(`${group}.dead-letters`)
      const ofBroker = letters.filter(({ headers }) =>
        headers.some(({ value }) => `${value}`.includes("no worker has")),
      )
      const exhausted = new Set(ofBroker.map(({ value }) => Number(`${value}`)))
      judgeOutcomes({ unique: options.unique, sent: this.#sent, calls: this.#calls, exhausted }, this.#waits)
    }
    return { jobRequests: this.#sent.length, jobRuns: this.#deliveries, jobOutcomes: this.#waits.length }
  }

  #finished(client: ClientCore): Promise<void> {
    return this.#site.eventually("jobs are not finished", async () => {
      const partitions = (await client.admin().describeJobs(group, { deadMax: 0 })).flatMap((each) => each.partitions)
      return partitions.length > 0 && partitions.every((each) => each.isCounted && each.firstUnfinishedOffset === null)
    })
  }

  /** Runs an import, and beside it a job that calls `later` once: an urgent one, and one of another tenant. */
  async #probe(send: (record: Omit<ProducerRecord, "topic">) => Promise<unknown>, name: string): Promise<void> {
    const { priorities, imported, partitions, requests } = this.options
    // Due jobs may catch up with all new ones so far: the imports, and the requests.
    const deliveriesMax = partitions * (priorities ? 4 * workers * concurrency : 4 * imported + requests + dueLeadMax)
    this.#isImporting = true
    const jobs = Array.from({ length: imported }, (_, at) => ({
      key: `${name}-${at}`,
      value: "import",
      tenant: "a",
      priority: 1,
    }))
    await Promise.all(jobs.map(send))
    for (const probe of priorities
      ? [
          { priority: 0, tenant: "a" },
          { priority: 1, tenant: "b" },
        ]
      : [{}]) {
      const starts: number[] = (this.#probeStarts = [])
      await send({ key: `${name}-probe`, value: "probe", ...probe })
      const since = this.#deliveries
      await this.#site.eventually("a job beside an import does not start", async () => {
        const waited = [...starts, this.#deliveries].slice(0, 2).map((count, at) => count - (starts[at - 1] ?? since))
        if (Math.max(...waited) <= deliveriesMax) return starts.length >= 2
        throw new ViolationError(`order: ${JSON.stringify(probe)} has waited for ${waited} deliveries`)
      })
    }
    this.#isImporting = false
  }

  async #request(send: (record: Omit<ProducerRecord, "topic">) => Promise<unknown>): Promise<void> {
    const { world, options } = this
    const { random } = this.#site
    for (let id = 0; id < options.requests; id++) {
      await world.sleep(random.magnitude(1, 700))
      const isTombstone = options.unique !== false && random.chance(0.15)
      const sent = { id, key: `${random.int(options.keys)}`, isTombstone, sentMs: world.nowMs }
      if (options.faults !== "calm" && random.chance(0.03)) this.#killers.add(id)
      this.#sent.push(sent)
      const rank = { priority: random.int(3), tenant: `${random.int(3)}`, delay: random.pick([0, 0, 0, 800]) }
      await send({ key: sent.key, value: isTombstone ? null : `${id}`, ...rank })
      if (!isTombstone) this.#wait(sent)
    }
  }

  async #redrive(client: ClientCore, send: (record: Omit<ProducerRecord, "topic">) => Promise<unknown>): Promise<void> {
    const [job, letters] = [client.job({ group, topic, key: sentBack }), client.deadLetters({ group })]
    await send({ key: sentBack, value: sentBack })
    await this.#site.eventually("a job does not fail", async () => (await job.state()) === "failed")
    await this.#site.eventually("a job cannot be sent back", async () => {
      const own = (await letters.peek({ max: 1000 })).filter(({ record }) => `${record.key}` === sentBack)
      return Boolean(await letters.redrive({ ids: own.map(({ id }) => id), includeOtherGroups: true }))
    })
    await this.#site.eventually("a job of a redrive does not end", async () => {
      const { state, reason } = await job.status()
      if (state === "unknown" || reason?.includes(sentBack))
        throw new ViolationError(`redrive: a job that was sent back is ${state}: ${reason}`)
      return state === "done" || state === "failed"
    })
  }

  #wait(after: Sent | undefined): void {
    if (after === undefined || !this.options.results) return
    this.#waiting.add(after)
    const outcomeOf = (error: unknown): Waited["outcome"] => {
      if (!(error instanceof JobError)) throw error
      if (error.code === "JOB_CANCELLED") return "cancelled"
      if (error.code !== "JOB_FAILED") throw error
      const call = /call (\d+)/.exec(error.reason!)?.[1]
      return call === undefined ? "exhausted" : { ending: "failed", call: Number(call) }
    }
    this.#waiter
      .job({ group, topic, key: after.key })
      .result()
      .then((call): Waited["outcome"] => ({ ending: "done", call: Number(call) }), outcomeOf)
      .then((outcome) => {
        this.#waiting.delete(after)
        this.#waits.push({ after, outcome })
      })
      .catch((error: unknown) => (this.#site.failure ??= `the waiter of job ${after.id}: ${error}`))
  }

  #start(machine: SimulatedNode): void {
    const { unique, priorities, results } = this.options
    const client = this.#site.clientOn(machine)
    if (machine.name === "waiter") {
      this.#waiter = client
      for (const sent of this.#waiting) this.#wait(sent)
      return
    }
    const retry = { delay: 200, maxDelay: 200, when: (error: unknown) => !(error instanceof RangeError) }
    client
      .queue({ group, topics: [topic], unique, priorities, results })
      .run((record, context) => this.#handle(machine, record, context), { concurrency, retry })
      .catch((error: unknown) => (this.#site.failure ??= `${machine.name}: ${error}`))
  }

  async #handle(
    machine: SimulatedNode,
    record: ConsumerRecord,
    { later, attempt }: JobContext,
  ): Promise<number | undefined> {
    const { world } = this
    const { random } = this.#site
    const { timers } = machine.env
    const value = `${record.value}`
    this.#deliveries++
    if (value === sentBack) {
      if (!record.headers.some(({ key }) => key.startsWith("__dlq.")))
        throw Object.assign(new RangeError(sentBack), { stack: "" })
      return void (await pause(timers, random.magnitude(1, 2000)))
    }
    if (value === "probe") return this.#probeStarts.push(this.#deliveries) === 1 ? later(1) : undefined
    if (value === "import") {
      if (this.#isImporting) await pause(timers, importMs)
      return this.#isImporting ? later(1) : undefined
    }
    const call: HandlerCall = { id: Number(value), startMs: world.nowMs }
    const index = this.#calls.push(call) - 1
    if (this.#killers.has(call.id)) {
      void world.sleep(1).then(() => this.#crash(machine))
      return new Promise(() => {})
    }
    await pause(timers, random.magnitude(1, 800))
    const fate = random.pick(["done", "done", "done", "retry", "failed"] as const)
    if (fate !== "retry" || attempt >= attemptsDefault) call.ending = fate === "done" ? "done" : "failed"
    if (fate === "done") return index
    // A letter has the stack, whose paths would make the run of a seed depend on the folder of the checkout.
    throw Object.assign(new (fate === "failed" ? RangeError : Error)(`call ${index}`), { stack: "" })
  }

  #crash(machine: SimulatedNode): void {
    if (!machine.alive) return
    machine.crash("kill")
    this.#start(machine)
  }
}

export const outcomesWorkload: Workload = {
  name: "outcomes",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new OutcomesRun(world, options).run() }
  },
}
