/**
 * The time that disks and networks take in the large cluster, with the source of each figure.
 *
 * A source in backticks is a figure of `npm run bench -- limits`. `report.ts` names its date and machine.
 */
import type { WorldOptions } from "../../src/core/sim/world.js"

export interface Cost {
  readonly what: string
  readonly value: number
  readonly unit: "ms" | "MB/s"
  readonly source: string
}

export const costs = {
  sync: { what: "sync, p50", value: 0.12, unit: "ms", source: "`limits/sync-16k/p50`" },
  slowSync: { what: "sync, p99", value: 0.92, unit: "ms", source: "`limits/sync-16k/p99`" },
  diskRate: { what: "synced writes", value: 996, unit: "MB/s", source: "`limits/sync-8m/rate`" },
  diskCall: { what: "other calls of the disk", value: 0.03, unit: "ms", source: "assumed" },
  sendRate: { what: "sending, per machine", value: 4890, unit: "MB/s", source: "`limits/write/rate` (loopback)" },
  latency: { what: "network, one direction", value: 0.15, unit: "ms", source: "assumed: one data center" },
} as const satisfies Record<string, Cost>

/** Half of the slow calls take longer than the p99. */
const slowChance = 0.02

/** From half of the cost to one and a half times the cost. */
const around = ({ value }: Cost): { least: number; spread: number } => ({
  least: Math.round(value * 0.5e6),
  spread: Math.round(value * 1e6),
})

const nsPerByte = ({ value }: Cost): number => 1000 / value

export const worldWithCosts: WorldOptions = {
  interleaveChance: 0,
  network: { latencyNs: around(costs.latency), sendNsPerByte: nsPerByte(costs.sendRate) },
  nodes: {
    disk: {
      latencyNs: around(costs.diskCall),
      syncLatencyNs: around(costs.sync),
      syncNsPerByte: nsPerByte(costs.diskRate),
      slowChance,
      slowFactor: costs.slowSync.value / costs.sync.value,
      capacityBytes: 2 ** 40,
      openFilesMax: 2 ** 16,
    },
  },
}
