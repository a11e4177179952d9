/**
 * Explains the result of `sizing.ts`: each number with its arithmetic, and warnings.
 *
 * Units are decimal, as on the data sheets of disks and networks, so that a reader can repeat the arithmetic.
 */
import { durationText, table } from "../../command/text.js"
import { usesJournal } from "./disk-operations.js"
import { type Requirements, type Resource, rules, type Sizing, testedSize } from "./sizing.js"

const prefixes = ["", "K", "M", "G", "T", "P", "E"] as const
const shortRetentionSeconds = 3600

const rounded = (value: number): string => value.toLocaleString("en-US", { maximumSignificantDigits: 3 })

function withPrefix(value: number, unit: string): string {
  const power = Math.floor(Math.log10(Math.max(1, Number(value.toPrecision(3)))) / 3)
  const index = Math.min(power, prefixes.length - 1)
  return `${rounded(value / 1000 ** index)} ${prefixes[index]}${unit}`
}

export const countText = (count: number): string => Math.round(count).toLocaleString("en-US")
export const bytesText = (bytes: number): string => withPrefix(bytes, "B")
export const rateText = (rate: number): string => withPrefix(rate, "B/s")
export const bitRateText = (rate: number): string => withPrefix(rate * 8, "bit/s")
export const percentText = (share: number): string => `${Math.round(share * 100)}%`
const counted = (count: number, noun: string): string => `${countText(count)} ${noun}${count === 1 ? "" : "s"}`
const coresText = (cores: number): string => `${cores < 0.01 ? "under 0.01" : rounded(cores)} cores`

export interface Reason {
  readonly name: string
  readonly value: string
  readonly lines: readonly string[]
}

export interface Reasons {
  /** What the cluster consists of. */
  readonly cluster: readonly Reason[]
  /** The machines that each resource needs. */
  readonly resources: readonly Reason[]
}

const perSecond = (count: number): string => `${countText(count)}/s`
const twice = ({ batchBytes }: Requirements): string => (usesJournal(batchBytes) ? " x 2 (journal and segment)" : "")
const afterLoss = ({ reserve }: Requirements): string => (reserve === "none" ? "" : ` after the loss of a ${reserve}`)
const furtherBrokers = (sign: "+" | "-", brokers: number, { furtherBrokerCores }: Sizing): string =>
  brokers === 1 ? "" : ` ${sign} ${counted(brokers - 1, "further broker")} x ${rounded(furtherBrokerCores)}`

function resourceReasons(requirements: Requirements, sizing: Sizing): Reason[] {
  const { inRate, groups, retentionSeconds, replicas, machine, freeDiskShare, racks, reserve } = requirements
  const { leader, follower, group } = sizing.cpuCosts
  const [rate, copies, followers] = [rateText(inRate), counted(replicas, "replica"), counted(replicas - 1, "follower")]
  const busy = percentText(rules.utilizationMax)
  const reason = (name: Resource, text: (value: number) => string, total: string, usable: string): Reason => {
    const need = sizing.needs[name]
    const spare = need.machines - need.machinesWithoutReserve
    const lost = name === "disk space" ? "machine" : reserve
    const plus = spare === 0 ? "" : `, + ${countText(spare)} for a lost ${lost}`
    return {
      name,
      value: countText(need.machines),
      lines: [
        `${total} = ${text(need.total)}`,
        `${text(need.total)} / (${usable}) needs ${countText(need.machinesWithoutReserve)}${plus}`,
      ],
    }
  }
  const networkTotal =
    sizing.networkOutRate > sizing.networkInRate
      ? `out: ${rate} x (${followers} + ${counted(groups, "group")})`
      : `in: ${rate} x ${copies}`
  const cpuCosts = `${rounded(leader)} + ${followers} x ${rounded(follower)} + ${counted(groups, "group")} x ${rounded(group)}`
  const { bytes, syncs, rounds, checkpoints } = sizing.diskOperations
  const forSyncs = usesJournal(requirements.batchBytes)
    ? `${countText(rounds)} for journals + ${countText(checkpoints)} for checkpoints`
    : `${countText(syncs)} for syncs`
  const operations = `${counted(sizing.needs["disk operations"].machinesWithoutReserve, "machine")} x (${countText(bytes)} for bytes + ${forSyncs})`
  const placed = [
    copies,
    ...(racks > 1 ? [counted(racks, "rack")] : []),
    ...(replicas > 1 ? [counted(rules.controllers, "controller")] : []),
  ]
  return [
    reason(
      "disk space",
      bytesText,
      `${rate} x ${countText(retentionSeconds)} s (${durationText(retentionSeconds * 1000)}) x ${copies}`,
      `${bytesText(machine.diskBytes)} x ${percentText(1 - freeDiskShare)}`,
    ),
    reason(
      "disk speed",
      rateText,
      `${rate} x ${copies}${twice(requirements)}`,
      `${rateText(machine.diskRate)} x ${busy}`,
    ),
    reason("disk operations", perSecond, operations, `${perSecond(machine.diskOperations)} x ${busy}`),
    reason("network", bitRateText, networkTotal, `${bitRateText(machine.networkRate)} x ${busy}`),
    reason(
      "CPU",
      coresText,
      `${rate} x (${cpuCosts}) CPU-s/GB`,
      `${counted(machine.cores, "core")} x ${busy}${furtherBrokers("-", machine.cores, sizing)}`,
    ),
    {
      name: "placement",
      value: countText(sizing.placementMachines),
      lines: [`without any load, the largest of: ${placed.join(", ")}`],
    },
  ]
}

function controllersReason({ controllers }: Sizing): string {
  if (controllers === 1) return `a majority that survives a loss needs ${rules.controllers} machines`
  const from =
    controllers === rules.controllers ? "" : `; ${controllers} from ${rules.largeClusterMachines} machines on`
  return `on ${controllers} of the machines; a majority remains after the loss of ${(controllers - 1) / 2}${from}`
}

function validationLines({ compression, batchValidation }: Requirements): string[] {
  if (compression === "none") return []
  return batchValidation === "header"
    ? ["with ottla.batch.validation=header on the topics"]
    : ["the leaders decompress each batch; --batch-validation header needs less"]
}

function clusterReasons(requirements: Requirements, sizing: Sizing): Reason[] {
  const { inRate, retentionSeconds, machine, racks } = requirements
  const { machines, brokersPerMachine, needs, perMachine, partitionNeeds, memory } = sizing
  const remaining = `${counted(sizing.remainingMachines, "machine")}${afterLoss(requirements)}`
  const received = (text: (rate: number) => string): string =>
    sizing.remainingMachines < requirements.replicas
      ? "one replica of every partition"
      : `${text(sizing.networkInRate)} / ${remaining}`
  const inRacks = racks === 1 ? "" : `; rounded up to ${counted(racks, "rack")} x ${countText(machines / racks)}`
  return [
    { name: "machines", value: countText(machines), lines: [`decided by ${sizing.decidedBy}, see below${inRacks}`] },
    {
      name: "brokers",
      value: countText(sizing.brokers),
      lines: [
        `${brokersPerMachine} on each machine (--brokers ${brokersPerMachine}); a broker uses up to ${percentText(rules.utilizationMax)} of one core`,
        `${coresText(needs.CPU.total)} / ${remaining}${furtherBrokers("+", brokersPerMachine, sizing)} = ${coresText(perMachine.cores)} each`,
        `for batches of ${bytesText(requirements.batchBytes)} with compression ${requirements.compression}; smaller batches need more (--batch-size)`,
        ...validationLines(requirements),
      ],
    },
    { name: "controllers", value: countText(sizing.controllers), lines: [controllersReason(sizing)] },
    {
      name: "partitions",
      value: countText(sizing.partitions),
      lines: [
        "of all topics: the largest of these, rounded up to a multiple of the brokers",
        ...(requirements.partitionsMin > 1 ? [`--partitions ${requirements.partitionsMin}`] : []),
        `${rateText(inRate)} / ${rateText(rules.partitionRateMax)} for one consumer needs ${countText(partitionNeeds.byRate)}`,
        `${bytesText(inRate * retentionSeconds)} / ${bytesText(partitionNeeds.bytesMax)} in one replica (at most ${percentText(rules.partitionDiskShareMax)} of a disk) needs ${countText(partitionNeeds.bySize)}`,
      ],
    },
    {
      name: "disks",
      value: `${countText(machines)} x ${bytesText(machine.diskBytes)}`,
      lines: [
        `stored: ${bytesText(needs["disk space"].total)} / ${counted(machines, "machine")} = ${bytesText(perMachine.storedBytes)} each (${percentText(perMachine.storedBytes / machine.diskBytes)} full)`,
        `written: ${received(rateText)}${twice(requirements)} = ${rateText(perMachine.diskRate)} each`,
      ],
    },
    {
      name: "network",
      value: `${bitRateText(Math.max(perMachine.networkInRate, perMachine.networkOutRate))} each`,
      lines: [
        `in: ${received(bitRateText)} = ${bitRateText(perMachine.networkInRate)}`,
        `out: ${bitRateText(sizing.networkOutRate)} / ${remaining} = ${bitRateText(perMachine.networkOutRate)}`,
      ],
    },
    {
      name: "memory",
      value: `${bytesText(perMachine.memoryBytes)} each`,
      lines: [
        `${counted(brokersPerMachine, "broker")} x ${bytesText(memory.brokerBytes)} + ${counted(perMachine.replicas, "replica")} x ${bytesText(memory.replicaBytes)} + ${bytesText(rules.operatingSystemBytes)} for the operating system`,
        `+ ${bytesText(memory.pageCacheBytes)} of page cache for ${rules.pageCacheSeconds} s of writes, rounded up; this is a minimum`,
      ],
    },
  ]
}

export const reasonsOf = (requirements: Requirements, sizing: Sizing): Reasons => ({
  cluster: clusterReasons(requirements, sizing),
  resources: resourceReasons(requirements, sizing),
})

export function warningsOf(requirements: Requirements, sizing: Sizing): string[] {
  const { replicas, racks, reserve, retentionSeconds, recordBytes } = requirements
  const tested = `${counted(testedSize.brokers, "broker")} and ${counted(testedSize.partitions, "partition")}`
  const warnings: readonly (readonly [applies: boolean, text: string])[] = [
    [
      !sizing.isTestedSize,
      `this is beyond the simulated size of ${tested}; consider larger machines or several clusters`,
    ],
    [
      reserve !== "none" && replicas - (reserve === "rack" ? Math.ceil(replicas / racks) : 1) < 2,
      `after the loss of a ${reserve}, partitions have one replica; with min.insync.replicas=2 they refuse writes with acks=all`,
    ],
    [recordBytes < 100, "the CPU for records below 100 B is extrapolated; test it with `ottla bench`"],
    [replicas === 1, "with --replicas 1, the records on a lost disk are lost"],
    [
      reserve === "rack" && racks < rules.controllers,
      `with --racks ${racks}, one rack has the majority of the controllers; put a controller in a third place`,
    ],
    [
      retentionSeconds < shortRetentionSeconds,
      `--retention is only ${counted(retentionSeconds, "second")}; the unit m means minutes, not months`,
    ],
  ]
  return warnings.filter(([applies]) => applies).map(([, text]) => text)
}

export function reasonLines({ cluster, resources }: Reasons): string[] {
  const cells = (reasons: readonly Reason[]): string[][] =>
    reasons.flatMap(({ name, value, lines }) =>
      lines.map((line, index) => (index === 0 ? [name, value, line] : ["", "", line])),
    )
  return [
    ...table(["CLUSTER", "NEEDS", "REASON"], cells(cluster)),
    "",
    ...table(["RESOURCE", "MACHINES", "REASON"], cells(resources)),
  ]
}
