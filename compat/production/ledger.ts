/**
 * Judges the rehearsal.
 *
 * After each step, the cluster must become healthy, every writer and reader must advance, and the in-sync replicas of
 * compacted topics must have the same keys. Only a fault may cause a long gap in the writes. At the end, the replicas
 * of all topics are compared, and each work must find all that was acknowledged.
 */
import { availableParallelism, loadavg } from "node:os"
import { readHealth } from "../../src/client/admin/placement/read-state.js"
import { eventually, until } from "../../verify/harness/until.js"
import { longestGapMs } from "../cluster/gaps.js"
import { nowUs } from "../cluster/recorder.js"
import { succeeded } from "../upgrade/stage.js"
import { compareServed } from "./served-replicas.js"
import type { Site } from "./site.js"
import { patience, type RunningWork, type Work } from "./work.js"

const plannedGapMsMax = 2_000
const healthEveryMs = 1_000
const printedViolationsMax = 6

export class Ledger {
  isClean = true
  readonly #works = new Map<string, RunningWork>()
  /** The times of the acknowledgements, by writer and partition. */
  readonly #writes = new Map<string, Map<number, number[]>>()
  #failure: Error | undefined
  #stepBeganUs: number = nowUs()
  /** From when the present step allows no long gap. */
  #plannedFromUs: number | undefined

  constructor(
    private readonly site: Site,
    private readonly say: (line: string) => void,
  ) {}

  async open(works: Readonly<Record<string, Work>>): Promise<void> {
    for (const [name, work] of Object.entries(works)) {
      const running = await work.start({
        site: this.site,
        wrote: (writer, partition, atUs = nowUs()) => this.#wrote(`${name}: ${writer}`, partition, atUs),
        watch: (task) =>
          task.then(
            () => {},
            (error: Error) => {
              this.site.log(name, `failed: ${error}`)
              this.#failure ??= new Error(`the work ${name} has failed: ${error.stack}`)
            },
          ),
      })
      this.#works.set(name, running)
    }
    await this.expectHealthy()
    await this.expectProgress()
    this.say(`${this.#works.size} works run after ${Math.round(process.uptime())} s; ${this.#disks()}`)
    this.#stepBeganUs = nowUs()
  }

  /** Takes one step and judges it. `act` returns what it has done. */
  async step(name: string, isFault: boolean, act: () => Promise<string>): Promise<void> {
    this.site.log("step", name)
    this.#plannedFromUs = isFault ? undefined : this.#stepBeganUs
    for (const work of this.#works.values()) await work.beginStep?.(isFault)
    const done = await act()
    await this.expectHealthy()
    this.report((await compareServed(this.site.admin, "compacted")).violations)
    // The cluster would do this within five minutes.
    succeeded(await this.site.admin.electLeaders())
    await this.expectProgress()
    const [fromUs, untilUs] = [this.#stepBeganUs, nowUs()]
    this.#stepBeganUs = untilUs
    const gaps = this.#gaps(fromUs, untilUs)
    this.site.log("gaps", gaps.map(({ writer, ms }) => `${writer} ${ms} ms`).join(", "))
    const gap = `longest gap ${String(gaps[0]!.ms).padStart(5)} ms (${gaps[0]!.writer})`
    this.say(`${name.padEnd(12)} ${gap}; ${Math.round((untilUs - fromUs) / 1e6)} s; ${done}; ${this.#disks()}`)
    const planned = this.#plannedFromUs === undefined ? [] : this.#gaps(this.#plannedFromUs, untilUs)
    const long = planned.filter(({ ms }) => ms > plannedGapMsMax)
    const load = `the load average is ${loadavg()[0]!.toFixed(1)} on ${availableParallelism()} cores`
    this.report(long.map(({ writer, ms }) => `${writer} has waited for ${ms} ms without a fault; ${load}`))
  }

  /** The rest of the step is planned work. */
  endFault(): void {
    this.#plannedFromUs = nowUs()
  }

  /** The longest gap of each writer, with the longest one first. */
  #gaps(fromUs: number, untilUs: number): { writer: string; ms: number }[] {
    return [...this.#writes]
      .map(([writer, times]) => ({ writer, ms: Math.round(longestGapMs(times, [...times.keys()], fromUs, untilUs)) }))
      .sort((a, b) => b.ms - a.ms)
  }

  async close(): Promise<void> {
    await Promise.all([...this.#works.values()].map((work) => work.stop()))
    const judges = [...this.#works].map(([name, work]) => [name, () => work.judge()] as const)
    for (const [name, judge] of [...judges, ["replicas", () => compareServed(this.site.admin, "all")] as const]) {
      this.#expectRunning()
      const { summary, violations } = await judge()
      this.say(`${name.padEnd(12)} ${summary}`)
      this.report(violations)
    }
    await this.expectHealthy()
  }

  /** Each violation fails the rehearsal, which goes on. */
  report(violations: readonly string[]): void {
    for (const violation of violations.slice(0, printedViolationsMax)) this.say(`VIOLATION ${violation}`)
    if (violations.length > printedViolationsMax) this.say(`and ${violations.length - printedViolationsMax} more`)
    if (violations.length > 0) this.isClean = false
  }

  /** Waits until every writer and every count of every work has advanced. */
  async expectProgress(): Promise<void> {
    const before = this.#counts()
    await this.waitFor("all writers and readers advance", () =>
      [...this.#counts()].filter(([name, count]) => count <= (before.get(name) ?? 0)).map(([name]) => name),
    )
  }

  /** Waits until each machine is a broker and a voter, the balancer rests, and `ottla cluster health` agrees. */
  async expectHealthy(): Promise<void> {
    const { site } = this
    const obstacles = async (): Promise<string[]> => {
      const { state, problems, balancer } = await readHealth(site.admin)
      const members = { brokers: state.brokers, voters: typeof state.quorum === "string" ? [] : state.quorum.voters }
      return [
        ...problems.map(({ text }) => text),
        ...Object.entries(members).flatMap(([kind, { length }]) =>
          length === site.machines.length ? [] : [`there are ${length} ${kind}`],
        ),
        ...(balancer?.includes("has nothing to move") ? [] : [balancer ?? "the balancer is silent"]),
      ]
    }
    await this.waitFor("the cluster is healthy", () => obstacles().catch((error) => [String(error)]), healthEveryMs)
    await site.command("cluster", "health")
    for (const machine of site.machines)
      await eventually(`node ${machine.id} is ready`, () => site.get(machine, "/readyz"), patience)
  }

  /** Waits until there are no obstacles. Rejects as soon as a node or a work has failed. */
  async waitFor(
    what: string,
    obstacles: () => Promise<readonly string[]> | readonly string[],
    everyMs: number = patience.everyMs,
  ): Promise<void> {
    let left = ""
    const isDone = async (): Promise<boolean> => {
      this.#expectRunning()
      const before = left
      left = (await obstacles()).slice(0, printedViolationsMax).join("; ")
      if (left !== before) this.site.log("ledger", left === "" ? what : `waits until ${what}: ${left}`)
      return left === ""
    }
    await until(what, isDone, { ...patience, everyMs, state: () => left })
  }

  #expectRunning(): void {
    for (const { node } of this.site.machines) node?.expectAlive()
    if (this.#failure !== undefined) throw this.#failure
  }

  #wrote(writer: string, partition: number, atUs: number): void {
    const partitions = this.#writes.get(writer) ?? new Map<number, number[]>()
    const times = partitions.get(partition) ?? []
    const gapMs = Math.round((atUs - (times.at(-1) ?? atUs)) / 1000)
    if (gapMs > plannedGapMsMax / 2) this.site.log("gap", `${writer} has waited ${gapMs} ms in partition ${partition}`)
    times.push(atUs)
    this.#writes.set(writer, partitions.set(partition, times))
  }

  #counts(): Map<string, number> {
    const counts = new Map<string, number>()
    for (const [writer, partitions] of this.#writes)
      for (const [partition, { length }] of partitions) counts.set(`${writer} in partition ${partition}`, length)
    for (const [name, work] of this.#works)
      for (const [counted, count] of Object.entries(work.progress())) counts.set(`${name}: ${counted}`, count)
    return counts
  }

  #disks(): string {
    return `disks ${this.site.machines.map(({ disk }) => Math.round(100 * disk.usedShare)).join("/")} % full`
  }
}
