/** Collects the readiness and the metrics of a server from the parts that have started so far. */
import { Samples, type Series } from "../../core/observe/exposition.js"
import { stillStarting } from "../../core/observe/health.js"
import type { Probed } from "./probes.js"
import type { ProcessMetrics } from "./process-metrics.js"

export class ServerState implements Probed {
  isStarting = true
  readiness: Probed["readiness"] = () => stillStarting("the node starts")
  readonly sources: (() => readonly Series[] | Promise<readonly Series[]>)[] = []
  api: Pick<Probed, "samples"> | undefined
  /** From the first scrape on, because it wakes the process often. */
  #process: Promise<ProcessMetrics> | undefined

  async samples(): Promise<readonly Series[]> {
    return (await Promise.all([this.samplesWithoutApi(), this.api?.samples() ?? []])).flat()
  }

  /** The HTTP API adds its own. */
  async samplesWithoutApi(): Promise<readonly Series[]> {
    this.#process ??= import("./process-metrics.js").then(({ ProcessMetrics }) => new ProcessMetrics())
    const own = new Samples()
    own.add("ottla_process_starting", this.isStarting ? 1 : 0)
    const ofProcess = (await this.#process).samples()
    return [own.finish(), ofProcess, ...(await Promise.all(this.sources.map((source) => source())))].flat()
  }
}
