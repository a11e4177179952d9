/** Computes the availability over years from the figures of the scenarios. */
import { SeededRandom } from "../../src/core/sim/random.js"
import { faultKinds, yearMs } from "./failure-rates.js"
import { requestTimeoutMs } from "./light-client.js"
import type { RunResult } from "./run.js"
import type { ScenarioName } from "./scenarios.js"
import { drawFaults, type Fault, type Outage, outageOfChanges, outageOfOverlaps } from "./year.js"

/** The availabilities are shares between 0 and 1. */
export interface Year {
  readonly faults: readonly Fault[]
  /** Seconds in which an average partition cannot be written. */
  readonly changesSeconds: number
  readonly overlapsSeconds: number
  readonly ofPartition: number
  /** With clients that wait for a silent leader until their request times out. */
  readonly withSlowClients: number
  /** The share of the time in which every partition can be written. */
  readonly ofAllPartitions: number
}

const silentScenarios: readonly ScenarioName[] = ["silent", "rack"]

export const hasScenariosOfYear = ({ scenarios }: RunResult): boolean =>
  scenarios.has("controller") && faultKinds.every(({ scenario }) => scenarios.has(scenario))

export function drawYears(result: RunResult, seed: number, count: number): Year[] {
  const { placement, scenarios, nodes, size } = result
  const outages = new Map<ScenarioName, Outage>()
  for (const [name, { waits, durationMs }] of scenarios) {
    const partitionMs = [...waits.probedMs.values()].reduce((sum, ms) => sum + ms, 0)
    const factor = name === "restart" ? size.brokers / size.restartedBrokers : 1
    outages.set(name, { partitionMs: factor * partitionMs, anyMs: factor * Math.min(durationMs, partitionMs) })
  }
  const timeouts = (name: ScenarioName): Outage => ({
    partitionMs: silentScenarios.includes(name) ? scenarios.get(name)!.takeovers.length * requestTimeoutMs : 0,
    anyMs: 0,
  })
  return Array.from({ length: count }, (_, year): Year => {
    const faults = drawFaults(new SeededRandom(String(seed)).fork(`year ${year}`), nodes)
    const changes = outageOfChanges(faults, (name) => outages.get(name)!)
    const overlaps = outageOfOverlaps(faults, placement)
    const ofPartition = 1 - (changes.partitionMs + overlaps.partitionMs) / placement.length / yearMs
    return {
      faults,
      changesSeconds: changes.partitionMs / placement.length / 1000,
      overlapsSeconds: overlaps.partitionMs / placement.length / 1000,
      ofPartition,
      withSlowClients: ofPartition - outageOfChanges(faults, timeouts).partitionMs / placement.length / yearMs,
      ofAllPartitions: 1 - (changes.anyMs + overlaps.anyMs) / yearMs,
    }
  })
}
