/** Lists deliberate faults that show only when a disk or a link does not heal, or when it has healed. */
import type { Mutant } from "./mutants.js"

const one = (
  name: string,
  file: string,
  find: string,
  replace: string,
  workload: Mutant["workload"] = "lasting",
): Mutant => ({
  name: `${workload}: ${name}`,
  workload,
  edits: [{ file: `${file}.js`, find, replace }],
})

export const lastingMutants: readonly Mutant[] = [
  one("a full controller stays", "broker/raft/leading", "!this.node.log.takesAppends", "false"),
  one("a full follower stays in sync", "programs/node/broker-faults", "exhaustedLogDirs.push(directoryId)", "void 0"),
  one("broken links are not reported", "programs/node/broken-links", "unreachable.add(brokerId)", "void 0"),
  one(
    "a broker without metadata keeps its clients",
    "programs/node/parts/fault-watch",
    "outdatedMetadata.check()",
    "void 0",
  ),
  one(
    "health ignores the nodes",
    "client/admin/diagnosis/cluster-health",
    "isReached ? problems : warnings",
    "warnings",
  ),
  one(
    "leaders do not measure their commits",
    "broker/replication/replica-manager",
    "this.commitWaits.watch(partition)",
    "void 0",
    "slow",
  ),
  one(
    "a throttled replica keeps its broker out",
    "broker/replication/commit-waits",
    "nowMs - advancedMs < absentMs && !isHeldBack(partition, brokerId)",
    "nowMs - follower.lastFetchMs < absentMs",
    "healing",
  ),
  one(
    "leaderships wait for the periodic election",
    "broker/controller/broker-life",
    "!this.options.returnsLeaders",
    "true",
    "healing",
  ),
  one("each broker counts as a machine", "broker/metadata/machines", "machineId ?? ", "null ?? ", "healing"),
  one(
    "a minimum that nobody has set is 1",
    "core/base/min-isr",
    "usualReplicas ? 2 : 1",
    "usualReplicas ? 1 : 1",
    "copies",
  ),
  one(
    "a line of a file is forgotten",
    "broker/metadata/remembered-settings",
    "found.set(name, value)",
    "void 0",
    "copies",
  ),
  one("topics do not grow", "programs/node/balancer/missing-copies", "replicas.length < count", "false", "copies"),
]
