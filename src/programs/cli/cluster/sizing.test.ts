import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { defaultFlags, requirementsOf, type SizeFlags } from "./size-flags.js"
import { reasonLines, reasonsOf } from "./sizing-text.js"
import type { Costs } from "./cpu-costs.js"
import { rules, type Sizing, sizeCluster } from "./sizing.js"

/** Round numbers instead of the measured costs, which change with each measurement. */
const costs: Costs = {
  write: { value: 1 },
  writeSmall: { value: 1.9 },
  writeReplicated: { value: 4 },
  writeSingle: { value: 21 },
  writeBatch: { value: 3 },
  lz4: { value: 2 },
  snappy: { value: 2 },
  zstd: { value: 3 },
  gzip: { value: 4 },
  lz4Large: { value: 1 },
  snappyLarge: { value: 1 },
  zstdLarge: { value: 2 },
  gzipLarge: { value: 3 },
  furtherBroker: { value: 0 },
  furtherBrokerLarge: { value: 0 },
  writeTls: { value: 3 },
  read: { value: 0.5 },
  readTls: { value: 1 },
  emptyBroker: { value: 100 },
  fullBroker: { value: 200 },
}
const hourMs = 3_600_000
/** 1 GB/s for 7 days, with 3 replicas. */
const large: SizeFlags = { ...defaultFlags(), in: 1e9, groups: 5, disk: 48e12, batchSize: 1e6, compression: "none" }
const sized = (flags: Partial<SizeFlags>, used: Costs = costs): Sizing =>
  sizeCluster(requirementsOf({ ...large, ...flags }), used)
const decision = (flags: Partial<SizeFlags>): [string, number] => [sized(flags).decidedBy, sized(flags).machines]

test("the resource that needs the most machines decides, and one machine is added", () => {
  // 1,814 TB / 36 TB
  assert.deepEqual(decision({}), ["disk space", 51 + 1])
  // 3 GB/s / 60 MB/s
  assert.deepEqual(decision({ retention: hourMs, diskSpeed: 100e6 }), ["disk speed", 50 + 1])
  // 22 GB/s / 750 MB/s
  assert.deepEqual(decision({ retention: hourMs, groups: 20 }), ["network", 30 + 1])
  // 6.5 cores / 0.6
  assert.deepEqual(decision({ retention: hourMs, cores: 1 }), ["CPU", 11 + 1])
})

test("without groups, the incoming traffic decides the network", () => {
  assert.equal(sized({ groups: 0 }).needs.network.total, 3e9)
})

test("a tiny load needs a machine for each replica, rack and controller", () => {
  const tiny = (flags: Partial<SizeFlags>): number[] => {
    const { machines, brokers, controllers, partitions, decidedBy } = sized({ in: 1, ...flags })
    assert.equal(decidedBy, "placement")
    return [machines, brokers, controllers, partitions]
  }
  assert.deepEqual(tiny({}), [3, 3, 3, 3])
  assert.deepEqual(tiny({ replicas: 1 }), [1, 1, 1, 1])
  assert.deepEqual(tiny({ replicas: 2 }), [3, 3, 3, 3])
  assert.deepEqual(tiny({ racks: 4 }), [4, 4, 3, 4])
})

test("the reserve for a rack applies to the load, and not to disk space", () => {
  const { needs, machines, remainingMachines } = sized({ racks: 3, reserve: "rack" })
  assert.deepEqual([needs.network.machinesWithoutReserve, needs.network.machines], [10, 15])
  assert.deepEqual([needs["disk space"].machines, machines, remainingMachines], [52, 54, 36])
})

test("a machine runs as many brokers as its CPU load needs", () => {
  const fast = { retention: hourMs, network: 100e9, diskSpeed: 100e9 }
  const { machines, brokersPerMachine, brokers } = sized(fast)
  // 6.5 cores / 2 remaining machines / 0.6
  assert.deepEqual([machines, brokersPerMachine, brokers], [3, 6, 18])
})

test("small records cost the leader more, and large ones do not cost less", () => {
  const leader = (recordSize: number): string => sized({ recordSize }).cpuCosts.leader.toFixed(1)
  assert.deepEqual([10, 100, 1000, 1e6].map(leader), ["10.9", "1.9", "1.0", "1.0"])
})

test("with TLS, a follower causes the costs of sending and of receiving", () => {
  assert.deepEqual(sized({}).cpuCosts, { leader: 1, follower: 1.5, group: 0.5 })
  assert.deepEqual(sized({ tls: true }).cpuCosts, { leader: 3, follower: 4, group: 1 })
})

test("measurements that contradict each other give no negative cost", () => {
  const { cpuCosts } = sized({ recordSize: 10, tls: true }, { ...costs, write: { value: 9 } })
  assert.deepEqual(cpuCosts, { leader: 9, follower: 0.5, group: 1 })
})

test("partitions are limited in rate and size, and each broker leads the same number", () => {
  assert.equal(sized({}).partitions, 52 * Math.ceil(6048 / 52))
  assert.equal(sized({ retention: hourMs }).partitions, 110)
})

test("memory has the brokers, their replicas, the page cache and the operating system", () => {
  const { memory, perMachine } = sized({})
  assert.deepEqual([memory.brokerBytes, memory.replicaBytes], [100e6 + 224 * 2 ** 20, 10_000])
  // 0.3 GB + 3.5 GB + 1 GB
  assert.equal(perMachine.memoryBytes, 5e9)
})

test("too many brokers or too many partitions are beyond the tested size", () => {
  const isTested = (flags: Partial<SizeFlags>): boolean => sized(flags).isTestedSize
  assert.deepEqual([{}, { disk: 24e12 }, { in: 2e9, disk: 200e12 }].map(isTested), [true, false, false])
})

test("after the loss that the reserve is for, no resource is above its limit", async () => {
  const power = (min: number, max: number) => fc.double({ min, max, noNaN: true }).map((exponent) => 10 ** exponent)
  const flags = fc.record({
    in: power(0, 14),
    disk: power(10, 17),
    retention: power(3, 12),
    network: power(6, 12),
    diskSpeed: power(6, 12),
    batchSize: power(2, 7),
    groups: fc.nat(100),
    cores: fc.integer({ min: 1, max: 64 }),
    replicas: fc.integer({ min: 2, max: 7 }),
    racks: fc.integer({ min: 2, max: 7 }),
    reserve: fc.constantFrom("machine", "rack", "none"),
  })
  await fc.assert(
    fc.property(flags, (given) => {
      const requirements = requirementsOf({ ...large, ...given })
      const sizing = sizeCluster(requirements, { ...costs, furtherBroker: { value: 0.1 } })
      const { perMachine, brokersPerMachine } = sizing
      const fits = (used: number, limit: number): void => assert.ok(used <= limit * (1 + 1e-9), `${used} > ${limit}`)
      fits(perMachine.storedBytes, given.disk * (1 - large.freeDisk))
      fits(perMachine.diskRate, given.diskSpeed * rules.utilizationMax)
      fits(Math.max(perMachine.networkInRate, perMachine.networkOutRate), given.network * rules.utilizationMax)
      fits(perMachine.cores, brokersPerMachine * rules.utilizationMax)
      fits(brokersPerMachine, given.cores)
      assert.doesNotMatch(reasonLines(reasonsOf(requirements, sizing)).join("\n"), /NaN|undefined|∞/)
    }),
    { seed: 1, numRuns: 300 },
  )
})

test("a machine receives and writes each record at most once, also after the loss of another", () => {
  for (const replicas of [1, 3, 5]) {
    const { machines, perMachine } = sized({ in: 10e6, replicas })
    assert.deepEqual([machines, perMachine.diskRate, perMachine.networkInRate], [replicas, 10e6, 10e6])
  }
})

test("disks that can take one replica of every partition need no further machine", () => {
  const machines = (flags: Partial<SizeFlags>): number => sized({ groups: 1, ...flags }).machines
  assert.deepEqual(
    [300e6, 301e6].map((rate) => machines({ in: rate, retention: hourMs })),
    [3, 5],
  )
  assert.deepEqual(
    [2e6, 3e6].map((rate) => machines({ in: rate, disk: 2e12 })),
    [3, 5],
  )
})

test("small batches and compressed ones cost the leader what was measured", () => {
  const leader = (flags: Partial<SizeFlags>): string => sized(flags).cpuCosts.leader.toFixed(1)
  assert.deepEqual(
    [500, 1000, 16_000, 32_000].map((batchSize) => leader({ batchSize })),
    ["41.0", "21.0", "3.0", "2.0"],
  )
  // A GB with lz4 has 3.1 GB of records.
  assert.equal(leader({ batchSize: 16_000, compression: "lz4" }), "6.2")
})

test("the journal doubles the writes to the disk, but not the traffic", () => {
  const { diskRate, networkInRate } = sized({ in: 10e6, batchSize: 16_000 }).perMachine
  assert.deepEqual([diskRate, networkInRate], [20e6, 10e6])
})

test("many partitions on a disk with few operations need more machines", () => {
  const cloud = { in: 30e6, batchSize: 16_000, diskOperations: 3000 }
  assert.deepEqual(decision(cloud), ["placement", 3])
  // Each of 7 machines: 98 + 804 + 821 of 1,800 operations. Each of 6: 114 + 938 + 1,118.
  assert.deepEqual(decision({ ...cloud, partitions: 5000 }), ["disk operations", 7 + 1])
})

test("large batches are cheaper to open, and with header validation the leader opens none", () => {
  const leader = (flags: Partial<SizeFlags>): string =>
    sized({ compression: "lz4", ...flags }).cpuCosts.leader.toFixed(1)
  assert.deepEqual([leader({ batchSize: 16_000 }), leader({ batchSize: 200_000 })], ["6.2", "3.1"])
  assert.equal(leader({ batchSize: 200_000, recordSize: 100, batchValidation: "header" }), "1.0")
  assert.equal(leader({ compression: "none", recordSize: 100, batchValidation: "header" }), "1.9")
})

test("batches from 48 KiB on are written once, and each needs a sync", () => {
  const { diskRate, diskOperations } = sized({ in: 10e6, batchSize: 50_000 }).perMachine
  // 38 for the bytes, and 3 for each of 200 batches.
  assert.deepEqual([diskRate, Math.round(diskOperations)], [10e6, 638])
})

test("each further broker of a machine needs CPU of its own", () => {
  const shared = { ...costs, furtherBrokerLarge: { value: 0.1 } }
  const fast = { retention: hourMs, network: 100e9, diskSpeed: 100e9, diskOperations: 1e6 }
  // 6.5 cores / 2 remaining machines + 6 x 0.1, for 7 brokers with 0.6 cores each.
  const { brokersPerMachine, perMachine } = sized(fast, shared)
  assert.deepEqual([brokersPerMachine, perMachine.cores.toFixed(2)], [7, "3.85"])
  // 6.5 cores / (6 x 0.6 - 5 x 0.1), and one for a lost machine.
  assert.deepEqual(
    [costs, shared].map((each) => sized({ ...fast, cores: 6 }, each).machines),
    [3, 4],
  )
})
