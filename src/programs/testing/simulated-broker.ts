/** Builds a test broker in a world whose time is virtual. */
import { ConfigError } from "../../client/errors.js"
import { defaultDiskOptions } from "../../core/sim/disk.js"
import type { World } from "../../core/sim/world.js"
import { Broker, healDisks } from "./broker.js"
import { TestCluster, type WorldTime } from "./cluster.js"
import { exemptFrom, faultGate } from "./fault-gate.js"
import { Faults } from "./faults.js"
import type { OpenRegistry } from "./registry.js"
import { type TestSettings, textsOf } from "./settings.js"
import type { TestStreams } from "./streams.js"

export interface SimulatedBroker {
  readonly broker: Broker
  /** It is not started yet. */
  readonly cluster: TestCluster
  readonly applications: TestStreams[]
}

export function brokerIn(
  world: World,
  options: { readonly brokers?: number; readonly settings?: TestSettings },
  openRegistry?: OpenRegistry,
): SimulatedBroker {
  const time: WorldTime = {
    envOf: (machine) => machine.env,
    passUntil: (work) => work,
    sleep: (ms) => world.sleep(ms),
    advance: (ms) => world.sleep(ms),
  }
  const failures: string[] = []
  const faults = new Faults(
    (chance) => world.random.chance(chance),
    () => healDisks(cluster, defaultDiskOptions),
  )
  const cluster: TestCluster = new TestCluster(world, time, {
    count: options.brokers ?? 1,
    settings: textsOf(options.settings),
    ports: [],
    files: undefined,
    gate: faultGate(faults, time, () => exempt),
    onFatal: (id, reason) => void failures.push(`broker ${id}: ${reason}`),
  })
  const exempt = exemptFrom(cluster)
  const applications: TestStreams[] = []
  const broker = new Broker({
    world,
    cluster,
    time,
    faults,
    failures,
    applications,
    isInMemory: true,
    registry: openRegistry?.(cluster),
    fork: () => Promise.reject(new ConfigError("fork is not available in simulate; use snapshot and restore")),
    onClosed: async () => {
      for (const { id } of cluster.members) cluster.crash(id)
    },
  })
  return { broker, cluster, applications }
}
