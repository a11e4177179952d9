/**
 * Tests unique jobs, limits and schedules while workers crash and leaders change. `jobs/model.ts` has the rules.
 *
 * One sender requests, replaces and cancels the jobs of a few keys. Each worker also runs two schedules.
 * The workers differ, as in a deployment: one has its own topic for a schedule, and a canary starts later with another
 * rule and without the limit of the queue. At the end, its schedule is withdrawn and the dead letters are sent back.
 * In some seeds, `jobs/places.ts` then checks how two tenants share other workers.
 */
import { ClientCore } from "../../src/client/core.js"
import type { Queue } from "../../src/client/queue/queue.js"
import { pause } from "../../src/core/env/waiting.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { type JobRun, judgeJobs, judgeRedrive, judgeTicks, type Request, type Rules } from "./jobs/model.js"
import { checkPlaces, drawPlaces, type PlacesOptions } from "./jobs/places.js"
import { drawBudget, JobsSite, type SiteOptions } from "./jobs/site.js"
import type { Workload } from "./workload.js"

const [group, topic] = ["workers", "jobs"]
/** Seconds between the ticks of the schedule "two". */
const usualSeconds = 2
const canaryRules = { 3: "*/3 * * * * *", rare: "0 0 29 2 *" } as const
const [otherService, canary] = [1, 2]

interface JobsOptions extends Rules, SiteOptions {
  readonly keys: number
  readonly requests: number
  readonly canaryRule: keyof typeof canaryRules
  /** The share of the jobs that become dead letters. */
  readonly hopeless: number
  readonly places: PlacesOptions | false
}

function drawOptions(random: SeededRandom): JobsOptions {
  const faults = random.pick(["calm", "kills", "kills", "all", "all"] as const)
  const limit = { jobs: random.between(1, 5), per: random.pick([300, 1000, 4000]), concurrency: random.between(1, 3) }
  const budget = drawBudget(random.fork("budget"))
  return {
    ...{ faults, isPunctual: faults !== "all", brokers: random.chance(0.3) ? 3 : 1 },
    ...{ unique: random.pick(["first", "last"] as const), limit: random.chance(0.4) && limit },
    ...{ keys: random.between(1, 6), requests: random.between(10, 50) },
    ...{ canaryRule: random.pick([3, "rare"] as const), hopeless: random.pick([0, 0.3, 0.8]) },
    ...budget,
    // After faults, a change of a leader could keep places empty. A tiny budget holds fewer jobs than there are places.
    places: faults === "calm" && budget.budget === "usual" && drawPlaces(random),
  }
}

class JobsRun {
  readonly #random: SeededRandom
  readonly #site: JobsSite
  readonly #requests: Request[] = []
  readonly #runs: JobRun[] = []
  /** The ids of the jobs that have run after a redrive. */
  readonly #redriven = new Set<number>()
  readonly #withdrawn = new AbortController()
  /** Wall times between which the canary has run its rule. */
  readonly #canaryMs = { from: Number.POSITIVE_INFINITY, to: 0 }
  #canaryQueue: Queue | undefined

  constructor(
    private readonly world: World,
    private readonly options: JobsOptions,
  ) {
    this.#site = new JobsSite(world, options)
    this.#random = this.#site.random
  }

  async run(): Promise<Record<string, number>> {
    const { world, options } = this
    const { cluster, observer } = this.#site
    await cluster.start()
    await observer.createTopics({ [topic]: options.limit ? 1 : 2, ticks: 1, "other-ticks": 1 })
    const client = new ClientCore(cluster.observer.env, { bootstrap: cluster.internalBootstrap })
    const machines = [0, 1, 2].map((index) => {
      // With different clocks, the instances of a schedule meet in their transactions.
      const wallSkewMs = options.faults === "calm" ? 0 : this.#random.between(0, 400)
      return world.addNode(`worker-${index}`, { clock: { wallSkewMs } })
    })
    cluster.applications.push(...machines)
    const { clock } = cluster.observer.env
    for (const machine of machines.slice(0, canary)) this.#start(machine)
    await this.#finished(client)
    this.#start(machines[canary]!)
    await this.#site.eventually("the canary does not start, or does not log the stored limit", async () => {
      const { status, warnings } = this.#canaryQueue!
      return options.limit ? warnings.some((line) => line.includes("limit: false")) : status.ready
    })
    this.#canaryMs.from = clock.wallMs()
    await Promise.all([
      this.#send(client),
      options.faults !== "calm" && this.#site.disturb(machines, (machine) => this.#start(machine)),
    ])
    this.#withdrawn.abort()
    const calmMs = (this.#canaryMs.to = clock.wallMs())
    let ticks: number[][] = []
    await this.#finished(client)
    await this.#site.eventually("the schedules do not continue", async () => {
      const timesOf = async (from: string, name: string): Promise<number[]> =>
        (await observer.records(from, { isolationLevel: "read_committed" }))
          .filter(({ value }) => `${value}` === name)
          .map(({ timestamp }) => timestamp)
      ticks = [await timesOf("ticks", "one"), await timesOf("other-ticks", "one"), await timesOf("ticks", "two")]
      return ticks.every((own) => own.at(-1)! > calmMs)
    })
    judgeJobs(options, this.#requests, this.#runs)
    const isCalm = options.faults === "calm"
    for (const own of ticks.slice(0, 2)) judgeTicks(own, [{ seconds: 1 }], isCalm)
    const canaryRule = options.canaryRule === "rare" ? [] : [{ seconds: options.canaryRule, ...this.#canaryMs }]
    judgeTicks(ticks[2]!, [{ seconds: usualSeconds }, ...canaryRule], isCalm)
    if (options.places) await checkPlaces(world, this.#site, options.places)
    const counts = { jobRequests: this.#requests.length, jobRuns: this.#runs.length, ticks: ticks.flat().length }
    return { ...counts, leftOutLetters: options.hopeless === 0 ? 0 : await this.#redrive(client) }
  }

  /** Returns the number of jobs whose letters were not sent back. */
  async #redrive(client: ClientCore): Promise<number> {
    const letters = client.deadLetters({ group })
    let dead = new Set<number>()
    await this.#site.eventually("the dead letters cannot be read", async () => {
      dead = new Set((await letters.peek({ max: 10_000 })).map(({ record }) => Number(`${record.value}`)))
      return true
    })
    await this.#site.eventually("no redrive succeeds", async () => (await letters.redrive()).sent >= 0)
    await this.#finished(client)
    judgeRedrive(this.options, this.#requests, dead, this.#redriven)
    return dead.size - this.#redriven.size
  }

  #finished(client: ClientCore): Promise<void> {
    return this.#site.eventually("jobs are not finished", async () => {
      const partitions = (await client.admin().describeJobs(group, { deadMax: 0 })).flatMap((each) => each.partitions)
      return (
        partitions.length > 0 &&
        partitions.every((each) => each.isCounted && each.firstUnfinishedOffset === null && !each.obstacle)
      )
    })
  }

  #start(machine: SimulatedNode): void {
    const { world } = this
    const { unique, limit, canaryRule } = this.options
    const [isOtherService, isCanary] = [otherService, canary].map((index) => machine.name === `worker-${index}`)
    const client = this.#site.clientOn(machine)
    const queue = client.queue({ group, topics: [topic], unique, ...(!isCanary && { limit }) })
    if (isCanary) this.#canaryQueue = queue
    const working = queue.run(
      async ({ value, headers }) => {
        if (headers.some(({ key }) => key === "__dlq.errors.group")) return void this.#redriven.add(Number(`${value}`))
        const run: JobRun = { id: Number(`${value}`), startMs: world.nowMs }
        this.#runs.push(run)
        await pause(client.cluster.env.timers, this.#random.magnitude(1, 800))
        run.endMs = world.nowMs
        run.isFinal = this.#random.chance(0.8)
        if (!run.isFinal) throw new Error("the job has failed")
        // A letter has the stack, whose paths would make the run of a seed depend on the folder of the checkout.
        if (this.#random.chance(this.options.hopeless))
          throw Object.assign(new RangeError("it is hopeless"), { stack: "" })
      },
      {
        concurrency: 2,
        retry: { attempts: 100, delay: 200, maxDelay: 200, when: (error) => !(error instanceof RangeError) },
      },
    )
    const cron = isCanary ? canaryRules[canaryRule] : `*/${usualSeconds} * * * * *`
    const schedules = [
      client
        .schedule({ name: "one", cron: "* * * * * *", topic: isOtherService ? "other-ticks" : "ticks", value: "one" })
        .run(),
      client
        .schedule({ name: "two", cron, topic: "ticks", value: "two" })
        .run(isCanary ? { signal: this.#withdrawn.signal } : {}),
    ]
    Promise.all([working, ...schedules]).catch((error: unknown) => (this.#site.failure ??= `${machine.name}: ${error}`))
  }

  async #send(client: ClientCore): Promise<void> {
    const { world, options } = this
    const random = this.#random
    const [producer, aborting] = [client.producer(), client.producer({ transactionalId: "aborting" })]
    for (let id = 0; id < options.requests; id++) {
      await world.sleep(random.magnitude(1, 700))
      const [key, sentMs, delay] = [`${random.int(options.keys)}`, world.nowMs, random.pick([0, 0, 500, 2500])]
      const record = { topic, key, value: random.chance(0.25) ? null : `${id}`, delay }
      // An open transaction hides the tombstones behind it, so it must end in time.
      const isAborted = options.faults === "calm" && random.chance(0.2)
      await (isAborted ? aborting.transaction((tx) => tx.send(record).then(() => tx.abort())) : producer.send(record))
      const kind = isAborted ? "aborted" : record.value === null ? "tombstone" : "job"
      this.#requests.push({ id, key, kind, sentMs, dueMs: sentMs + delay, storedMs: world.nowMs })
    }
  }
}

export const jobsWorkload: Workload = {
  name: "jobs",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new JobsRun(world, options).run() }
  },
}
