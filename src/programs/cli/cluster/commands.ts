/** Declares `ottla cluster`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import type { Io } from "../../command/io.js"
import type { BackupFlags } from "./backup.js"
import type { ReassignFlags } from "./change.js"
import type { DemoteFlags } from "./demote.js"
import type { MoveFlags } from "./moves.js"
import { UsageError } from "../../command/errors.js"
import { connection, dryRun, text, texts } from "../flags.js"
import { parseByteRate, wholeNumber } from "../units.js"
import type { ClusterFlags } from "./session.js"
import { sizeFlags } from "./size-flags.js"

const common = {
  ...connection,
  output: { kind: "enum", values: ["table", "json"], brief: "Output format", default: "table" },
} as const
const aliases = { b: "bootstrapServer", o: "output" } as const

const ids = (text: string): number[] => text.split(",").map((id) => nodeId(id.trim()))

function nodeId(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new UsageError(`${text} is not a node id; write a whole number such as 3`)
  return Number(text)
}

/** A plain number is bytes per second, as in Kafka's tool. */
function throttleRate(text: string): number {
  const rate = Math.round(/^\d+$/.test(text) ? Number(text) : parseByteRate(text))
  if (rate < 1024) throw new UsageError(`--throttle ${text} is too slow to move anything; write a rate such as 50MB/s`)
  return rate
}

const moving = {
  ...common,
  dryRun,
  concurrency: {
    kind: "parsed",
    parse: wholeNumber("--concurrency", 1, 10_000),
    brief: "Partitions that move at the same time",
    default: "50",
    placeholder: "count",
  },
  timeout: {
    kind: "parsed",
    parse: wholeNumber("--timeout", 1, 1_000_000),
    brief: "Seconds without progress after which the command ends; moves in progress continue",
    default: "600",
    placeholder: "seconds",
  },
  throttle: {
    kind: "parsed",
    parse: throttleRate,
    brief: "Rate at which the moves copy into and out of each node, such as 100MB/s; default: the balancer's rate",
    optional: true,
    placeholder: "rate",
  },
} as const

const nodeParameter = (brief: string) =>
  ({ kind: "tuple", parameters: [{ parse: nodeId, brief, placeholder: "id" }] }) as const

const health = defineCommand({
  docs: {
    brief: "Check the health of the cluster",
    fullDescription:
      "Reports partitions without a leader, below min.insync.replicas or with replicas out of sync, brokers that are fenced or do not respond, disks, memory and other resources of a node that are near their end, a metadata quorum without a leader or with voters that lag, settings without effect and clocks that differ. Exit code 0: healthy, 1: not healthy.\nExample: ottla cluster health -b 10.0.0.1:9092 -o json",
  },
  parameters: { flags: common, aliases },
  loader: async () => {
    const [{ runCommand }, queries] = await Promise.all([import("./session.js"), import("./queries.js")])
    return (io: Io, flags: ClusterFlags) => runCommand(io, flags, queries.health)
  },
})

const brokers = defineCommand({
  docs: {
    brief: "List the brokers with their partitions",
    fullDescription: "Example: ottla cluster brokers",
  },
  parameters: { flags: common, aliases },
  loader: async () => {
    const [{ runCommand }, queries] = await Promise.all([import("./session.js"), import("./queries.js")])
    return (io: Io, flags: ClusterFlags) => runCommand(io, flags, queries.brokers)
  },
})

const quorum = defineCommand({
  docs: {
    brief: "List the controllers with their roles and their lag",
    fullDescription: "Example: ottla cluster quorum",
  },
  parameters: { flags: common, aliases },
  loader: async () => {
    const [{ runCommand }, queries] = await Promise.all([import("./session.js"), import("./queries.js")])
    return (io: Io, flags: ClusterFlags) => runCommand(io, flags, queries.quorum)
  },
})

const balance = defineCommand({
  docs: {
    brief: "Distribute replicas and leaderships evenly",
    fullDescription:
      "Evens the replicas and leaders of each topic, and then the bytes of the brokers. A new broker gets its share in this way. It spreads the replicas of a partition over racks, and returns each partition to its preferred leader. The command can be stopped and run again.\nExamples:\n  ottla cluster balance --dry-run\n  ottla cluster balance --throttle 50MB/s\n  ottla cluster balance --leaders-only",
  },
  parameters: {
    flags: {
      ...moving,
      leadersOnly: { kind: "boolean", brief: "Move leaderships only, not replicas", default: false },
    },
    aliases,
  },
  loader: async () => {
    const [{ runCommand }, change] = await Promise.all([import("./session.js"), import("./change.js")])
    return (io: Io, flags: ClusterFlags & MoveFlags & { readonly leadersOnly: boolean }) =>
      runCommand(io, flags, (session) => change.balance(session, flags))
  },
})

const drain = defineCommand({
  docs: {
    brief: "Move all partitions away from a broker",
    fullDescription:
      "Cordons a broker (cordoned.log.dirs=*), so that it gets no new replicas. Then moves its replicas to the others and waits until they are in sync. The broker need not run. The command can be stopped and run again. Other brokers of the same node can get the replicas; `drain-node` empties a whole node.\nExample: ottla cluster drain 3 --dry-run",
  },
  parameters: { flags: moving, aliases, positional: nodeParameter("Id of the broker") },
  loader: async () => {
    const [{ runCommand }, change] = await Promise.all([import("./session.js"), import("./change.js")])
    return (io: Io, flags: ClusterFlags & MoveFlags, id: number) =>
      runCommand(io, flags, (session) => change.drain(session, flags, id))
  },
})

const drainNode = defineCommand({
  docs: {
    brief: "Move all partitions away from all brokers of a node",
    fullDescription:
      "Cordons the brokers of a node, and moves their replicas to other nodes in one plan. The node need not run. The command can be stopped and run again.\nExample: ottla cluster drain-node 3 --dry-run",
  },
  parameters: { flags: moving, aliases, positional: nodeParameter("Id of the node") },
  loader: async () => {
    const [{ runCommand }, change] = await Promise.all([import("./session.js"), import("./change.js")])
    return (io: Io, flags: ClusterFlags & MoveFlags, id: number) =>
      runCommand(io, flags, (session) => change.drainNode(session, flags, id))
  },
})

const demote = defineCommand({
  docs: {
    brief: "Take the leaderships away from a node until this is undone",
    fullDescription:
      "Use it for a node that clients cannot reach, or that you distrust. Other replicas lead its partitions and coordinate its groups. It keeps its replicas, so no data moves. The demotion survives restarts, and the node need not be reachable.\nExamples:\n  ottla cluster demote 3\n  ottla cluster demote 3 --undo",
  },
  parameters: {
    flags: {
      ...common,
      dryRun,
      undo: { kind: "boolean", brief: "End the demotion, and return the leaderships", default: false },
    },
    aliases,
    positional: nodeParameter("Id of the node"),
  },
  loader: async () => {
    const [{ runCommand }, { demoteNode }] = await Promise.all([import("./session.js"), import("./demote.js")])
    return (io: Io, flags: ClusterFlags & DemoteFlags, id: number) =>
      runCommand(io, flags, (session) => demoteNode(session, flags, id))
  },
})

const reassign = defineCommand({
  docs: {
    brief: "Move partitions to other brokers, and list or cancel such moves",
    fullDescription:
      "Examples:\n  ottla cluster reassign --plan moves.json       (the format of kafka-reassign-partitions.sh)\n  ottla cluster reassign --topic orders --replication-factor 3\n  ottla cluster reassign --all --replication-factor 3\n  ottla cluster reassign --topic orders --to 1,2,3\n  ottla cluster reassign --list\n  ottla cluster reassign --cancel --topic orders",
  },
  parameters: {
    flags: {
      ...moving,
      plan: { kind: "parsed", parse: String, brief: "A plan in Kafka's format", optional: true, placeholder: "file" },
      topic: { kind: "parsed", parse: String, brief: "A topic", optional: true, placeholder: "name" },
      to: {
        kind: "parsed",
        parse: ids,
        brief: "Brokers for the replicas of the topic; default: all",
        optional: true,
        placeholder: "1,2,3",
      },
      replicationFactor: {
        kind: "parsed",
        parse: wholeNumber("--replication-factor", 1, 1000),
        brief: "With --topic or --all: number of replicas; default: unchanged",
        optional: true,
        placeholder: "count",
      },
      all: {
        kind: "boolean",
        brief: "Raise all topics that have fewer replicas; from 3 on, also a min.insync.replicas of 1 to 2",
        optional: true,
      },
      list: { kind: "boolean", brief: "List moves in progress", default: false },
      cancel: { kind: "boolean", brief: "Cancel moves in progress", default: false },
    },
    aliases,
  },
  loader: async () => {
    const [{ runCommand }, change] = await Promise.all([import("./session.js"), import("./change.js")])
    return (io: Io, flags: ClusterFlags & ReassignFlags) =>
      runCommand(io, flags, (session) => change.reassign(session, flags))
  },
})

const removeBroker = defineCommand({
  docs: {
    brief: "Remove a broker that is stopped and has no partitions",
    fullDescription:
      "Removes the registration of one broker, for example after its node has started with fewer brokers. The broker joins again if it starts. `remove-node` removes a whole node for good.\nExample: ottla cluster remove-broker 1003",
  },
  parameters: { flags: { ...common, dryRun }, aliases, positional: nodeParameter("Id of the broker") },
  loader: async () => {
    const [{ runCommand }, members] = await Promise.all([import("./session.js"), import("./members.js")])
    return (io: Io, flags: ClusterFlags & { readonly dryRun: boolean }, id: number) =>
      runCommand(io, flags, (session) => members.removeBroker(session, flags, id))
  },
})

const removeNode = defineCommand({
  docs: {
    brief: "Remove a node that is stopped and has no partitions",
    fullDescription:
      "Removes all brokers of the node, and its controller from the voters. The cluster then refuses the node until it starts with empty data directories. After an interruption, run the command again.\nExample: ottla cluster drain-node 3 && systemctl disable --now ottla@3 && ottla cluster remove-node 3",
  },
  parameters: { flags: { ...common, dryRun }, aliases, positional: nodeParameter("Id of the node") },
  loader: async () => {
    const [{ runCommand }, members] = await Promise.all([import("./session.js"), import("./members.js")])
    return (io: Io, flags: ClusterFlags & { readonly dryRun: boolean }, id: number) =>
      runCommand(io, flags, (session) => members.removeNode(session, flags, id))
  },
})

const addController = defineCommand({
  docs: {
    brief: "Make a controller a voter of the metadata quorum",
    fullDescription:
      "Start the node first, with controller.quorum.bootstrap.servers; `ottla cluster quorum` then lists it as an observer. If it is only a broker, the command prints the settings that it needs. A controller that lists itself in controller.quorum.voters, or has controller.quorum.auto.join.enable=true, becomes a voter automatically.\nExample: ottla cluster add-controller 4 --at CONTROLLER://10.0.0.4:9093",
  },
  parameters: {
    flags: {
      ...common,
      dryRun,
      at: {
        kind: "parsed",
        parse: String,
        brief: "Address of its controller listener; default for a node that is also a broker: from its settings",
        optional: true,
        placeholder: "name://host:port",
      },
    },
    aliases,
    positional: nodeParameter("Id of the node"),
  },
  loader: async () => {
    const [{ runCommand }, members] = await Promise.all([import("./session.js"), import("./members.js")])
    return (io: Io, flags: ClusterFlags & { readonly at?: string; readonly dryRun: boolean }, id: number) =>
      runCommand(io, flags, (session) => members.addController(session, flags, id))
  },
})

const removeController = defineCommand({
  docs: {
    brief: "Remove a voter from the metadata quorum, running or lost",
    fullDescription:
      "A voter whose disk is lost is removed with the id of that disk, and added again when its node runs with a new disk. A node that is listed in controller.quorum.voters, or has controller.quorum.auto.join.enable, does both automatically: restart it as a broker only if it must not vote any more. `remove-node` removes a whole node for good.\nExample: ottla cluster remove-controller 3",
  },
  parameters: {
    flags: {
      ...common,
      dryRun,
      directory: {
        kind: "parsed",
        parse: String,
        brief: "Id of its metadata directory, if it differs from the one that the voters have",
        optional: true,
        placeholder: "uuid",
      },
    },
    aliases,
    positional: nodeParameter("Id of the node"),
  },
  loader: async () => {
    const [{ runCommand }, members] = await Promise.all([import("./session.js"), import("./members.js")])
    return (io: Io, flags: ClusterFlags & { readonly directory?: string; readonly dryRun: boolean }, id: number) =>
      runCommand(io, flags, (session) => members.removeController(session, flags, id))
  },
})

interface RestartFlags extends ClusterFlags {
  readonly restart: string
  readonly only?: readonly number[]
  readonly timeout: number
  readonly dryRun: boolean
  readonly acceptUnavailability: boolean
}

const rollingRestart = defineCommand({
  docs: {
    brief: "Restart the nodes one after another",
    fullDescription:
      "Continues only while the cluster is healthy: every replica in sync, every broker serving, the metadata quorum complete. {id} and {host} in the command are replaced for each node. The command must stop the node cleanly (SIGTERM) and start it again. Brokers on one machine are restarted together.\nExamples:\n  ottla cluster rolling-restart --restart 'ssh {host} systemctl restart ottla@{id}'\n  ottla cluster rolling-restart --restart 'systemctl restart ottla@{id}' --only 2,3 --dry-run",
  },
  parameters: {
    flags: {
      ...common,
      dryRun,
      restart: { kind: "parsed", parse: String, brief: "Command that restarts a node", placeholder: "command" },
      only: { kind: "parsed", parse: ids, brief: "Only these nodes", optional: true, placeholder: "1,2" },
      timeout: {
        kind: "parsed",
        parse: wholeNumber("--timeout", 1, 100_000),
        brief: "Seconds for a node to stop, and to be in sync again",
        default: "300",
        placeholder: "seconds",
      },
      acceptUnavailability: {
        kind: "boolean",
        brief: "Also restart nodes whose absence makes partitions unavailable",
        default: false,
      },
    },
    aliases,
  },
  loader: async () => {
    const [{ runCommand }, { restartNodes }] = await Promise.all([
      import("./session.js"),
      import("./restart-command.js"),
    ])
    return (io: Io, flags: RestartFlags) => runCommand(io, flags, (session) => restartNodes(session, flags))
  },
})

const folder = (brief: string) =>
  ({ kind: "tuple", parameters: [{ parse: String, brief, placeholder: "folder" }] }) as const

const backup = defineCommand({
  docs: {
    brief: "Save the metadata of the cluster (topics, replicas, settings), or the logs of a node",
    fullDescription:
      "Works while the cluster runs. The metadata is saved as Kafka's snapshot and can be read from any broker. With --logs the command runs on the machine of a node and copies its log directories.\nExamples:\n  ottla cluster backup /backup/metadata-$(date +%F)\n  ottla cluster backup /backup/logs-$(date +%F) --logs --config server.properties",
  },
  parameters: {
    flags: {
      ...common,
      logs: { kind: "boolean", brief: "Save the logs of the node with this --config", default: false },
      config: text("file", "With --logs: the node's server.properties"),
      set: texts("name=value", "With --logs: a setting, as for ottla server start"),
    },
    aliases,
    positional: folder("New folder for the backup"),
  },
  loader: async () => {
    const [{ runCommand }, copy] = await Promise.all([import("./session.js"), import("./backup.js")])
    return (io: Io, flags: ClusterFlags & BackupFlags, path: string) =>
      runCommand(io, flags, (session) => copy.backup(io, session, flags, path))
  },
})

const restore = defineCommand({
  docs: {
    brief: "Restore the metadata of a stopped node, from a copy or from the running controllers",
    fullDescription:
      "With --from, for a cluster that has lost the disks of most of its controllers: this node starts the metadata quorum again, and the others follow it. --from is the object store of the node, a backup, or the log directory of a node that still has its metadata, which may be this node. All nodes must be stopped. Partitions have no leader until `ottla cluster recover` has compared their replicas.\nWithout --from, for a node that has lost its metadata log while the cluster runs: it reads the metadata from the controllers when it starts.\nExamples:\n  ottla cluster restore --config server.properties --from s3://events\n  ottla cluster restore --config server.properties --from /backup/2026-12-01\n  ottla cluster restore --config server.properties\n  ottla cluster restore --config server.properties --logs --from /backup/logs-2026-12-01",
  },
  parameters: {
    flags: {
      logs: { kind: "boolean", brief: "Restore the logs of a node whose disks are empty", default: false },
      config: text("file", "The node's server.properties"),
      set: texts("name=value", "A setting, as for ottla server start"),
      from: text("place", "A backup, a log directory with metadata, or the node's object store, such as s3://events"),
      clusterId: text("id", "The cluster, if the object store has several"),
      backup: text("name", "A backup in the object store. Default: the newest"),
      topic: texts("name=id", "The name of a topic of which the object store has only segments"),
      dryRun,
    },
  },
  loader: async () => (await import("./backup.js")).restore,
})

interface RecoverFlags extends ClusterFlags {
  readonly dryRun: boolean
  readonly acceptMissing: boolean
  readonly latest: boolean
}

const recoverLeaders = defineCommand({
  docs: {
    brief: "Choose leaders for partitions that have no eligible leader",
    fullDescription:
      "For partitions that have lost all in-sync replicas, and after `ottla cluster restore`. Compares the logs of all replicas and makes the one with the most records the leader. The object store counts as a replica. A partition waits while a replica does not respond, or if all its replicas are empty because their disks were replaced. Exit code 1: some partitions wait.\nExample: ottla cluster recover --dry-run",
  },
  parameters: {
    flags: {
      ...common,
      dryRun,
      latest: {
        kind: "boolean",
        brief:
          "Use all segments that are newer than the restored backup; they can lack schemas and parts of transactions",
        default: false,
      },
      acceptMissing: {
        kind: "boolean",
        brief:
          "Do not wait for replicas that do not respond or have lost their disks; records that only they have are lost",
        default: false,
      },
    },
    aliases,
  },
  loader: async () => {
    const [{ runCommand }, { recover }] = await Promise.all([import("./session.js"), import("./recover.js")])
    return (io: Io, flags: RecoverFlags) => runCommand(io, flags, (session) => recover(session, flags))
  },
})

const size = defineCommand({
  docs: {
    brief: "Calculate the machines, brokers and partitions that a load needs",
    fullDescription:
      "Needs no cluster. Prints each number with its reason, from the measured costs of Ottla. --disk, --disk-speed, --network and --cores describe one machine. A machine runs up to one broker for each core, and its brokers share its disks and its network.\nExamples:\n  ottla cluster size --in 1GB/s --groups 5 --retention 7d --replicas 3 --disk 48TB\n  ottla cluster size --in 200MB/s --disk 24TB --network 25Gbit/s --racks 3 --reserve rack",
  },
  parameters: { flags: { ...sizeFlags, output: common.output }, aliases: { o: aliases.o } },
  loader: async () => (await import("./size.js")).size,
})

export const clusterRoutes = buildRouteMap({
  routes: {
    health,
    brokers,
    quorum,
    balance,
    drain,
    drainNode,
    demote,
    reassign,
    removeBroker,
    removeNode,
    addController,
    removeController,
    rollingRestart,
    backup,
    restore,
    recover: recoverLeaders,
    size,
  },
  docs: {
    brief: "Show and change a cluster",
    fullDescription:
      "Uses Kafka's protocol and works with Ottla and Apache Kafka 4. Results are written to standard output, everything else to standard error. Exit codes: 0 done, 1 refused, failed or unhealthy, 2 a wrong argument, 3 not found.\nExample: ottla cluster health && ottla cluster balance --dry-run",
  },
})
