/** Defines what happens to the cluster while the works run, and lets a seed choose the order. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { nameOf, readState } from "../../src/client/admin/placement/read-state.js"
import { readUsage } from "../../src/client/admin/placement/usage.js"
import { until } from "../../verify/harness/until.js"
import { clients } from "../../verify/harness/cluster-network.js"
import type { SeededRandom } from "../random.js"
import { succeeded } from "../upgrade/stage.js"
import { expect, expectEqual, tail, temporaryDirectory } from "../work.js"
import { Damage, damagedTopic, damagedTopicConfigs } from "./damage.js"
import type { Ledger } from "./ledger.js"
import type { Machine, Site } from "./site.js"
import { compactedTopic } from "./works/compaction.js"
import { retentionMs } from "./works/retention.js"

interface Scene {
  readonly site: Site
  readonly ledger: Ledger
  readonly random: SeededRandom
}

interface Step {
  /** Returns what it has done. The ledger then waits until the cluster is healthy. */
  run(scene: Scene): Promise<string>
  /** It kills a node, cuts a link or slows a disk down, so writes may wait for longer. */
  readonly isFault?: boolean
  readonly after?: readonly StepName[]
}

export type StepName =
  | "upgrade"
  | "kill"
  | "cut-link"
  | "slow-disk"
  | "damaged-block"
  | "new-address"
  | "new-node"
  | "late-return"
  | "drain"
  | "lost-node"

/** The steps after `upgrade` test how the current version moves, keeps, repairs and replaces replicas. */
export const steps: Readonly<Record<StepName, Step>> = {
  upgrade: { run: upgrade },
  kill: { run: kill, isFault: true },
  "cut-link": { run: cutLink, isFault: true },
  "slow-disk": { run: slowDisk, isFault: true, after: ["upgrade"] },
  "damaged-block": { run: damagedBlock, after: ["upgrade"] },
  "new-address": { run: newAddress },
  "new-node": { run: newNode, after: ["upgrade"] },
  "late-return": { run: lateReturn, after: ["upgrade"] },
  drain: { run: drain, after: ["upgrade", "new-node"] },
  "lost-node": { run: lostNode, isFault: true, after: ["upgrade"] },
}

const stepNames = Object.keys(steps) as StepName[]

/** Long enough for retention to pass the end of the absent node's log, and for several runs of compaction. */
const absenceMs = retentionMs + 8_000
/** The replicas of a fourth node do not fit on three such disks, and the balancer does not relieve them yet. */
const crowdedShare = 0.82
const lookEveryMs = 1_000
const slowSyncMs = 1_000

export function orderedSteps(random: SeededRandom): StepName[] {
  const order: StepName[] = []
  const isNext = (name: StepName): boolean =>
    !order.includes(name) && (steps[name].after ?? []).every((each) => order.includes(each))
  while (order.length < stepNames.length) {
    const possible = stepNames.filter(isNext)
    // The upgrade counts three times, so that most faults meet the current version.
    if (isNext("upgrade")) possible.push("upgrade", "upgrade")
    order.push(possible[random.int(possible.length)]!)
  }
  return order
}

/** Errors: throws if a name in the list is unknown. */
export function namedSteps(list: string): StepName[] {
  const names = list.split(",") as StepName[]
  for (const name of names) expect(stepNames.includes(name), `there is no step ${name}; use ${stepNames.join(",")}`)
  return names
}

/** Chooses the active controller in half of the cases, and otherwise another node. */
async function choose({ site, random }: Scene): Promise<{ machine: Machine; name: string }> {
  const { leaderId } = await site.admin.describeQuorum()
  const isActive = random.int(2) === 0
  const machines = site.machines.filter(({ id }) => (id === leaderId) === isActive)
  const machine = machines[random.int(machines.length)]!
  return { machine, name: `node ${machine.id}${isActive ? ", the active controller" : ""}` }
}

async function upgrade({ site, ledger }: Scene): Promise<string> {
  const versionOf = async (machine: Machine): Promise<string> =>
    JSON.parse(await site.get(machine, "/openapi.json")).info.version
  const before = await versionOf(site.machines[0]!)
  site.installed = site.programs.current
  const { version } = JSON.parse(readFileSync(join(site.installed, "package.json"), "utf8"))
  // The nodes are children of this process, so the command asks for each restart with a file.
  const requests = temporaryDirectory("restarts")
  const restart = async (machine: Machine): Promise<void> => {
    await until(`the turn of node ${machine.id}`, () => existsSync(join(requests, String(machine.id))))
    await machine.node.stop()
    await site.start(machine)
  }
  await Promise.all([
    site.command("cluster", "rolling-restart", "--restart", `touch ${requests}/{id}`),
    ...site.machines.map(restart),
  ])
  await ledger.expectHealthy()
  for (const machine of site.machines) expectEqual(await versionOf(machine), version, `version of node ${machine.id}`)
  return `from ${before} to ${version}`
}

/** Waits until the others have taken over from this node, and all works advance without it. */
async function expectFailOver({ site, ledger }: Scene, { id }: Machine): Promise<void> {
  await ledger.waitFor(`node ${id} is fenced`, async () => {
    const { brokers } = await site.admin.describeCluster()
    return brokers.some((broker) => broker.id === id) ? ["it is listed"] : []
  })
  await ledger.expectProgress()
}

async function expectHealthSays({ site, ledger }: Scene, pattern: RegExp): Promise<void> {
  const { code, stdout, stderr } = await site.attempt("cluster", "health")
  if (code !== 1 || !pattern.test(stdout))
    ledger.report([`health must fail and print ${pattern}, but has the exit code ${code}:\n${stdout}${stderr}`])
}

async function kill(scene: Scene): Promise<string> {
  const { machine, name } = await choose(scene)
  await machine.node.kill()
  await expectFailOver(scene, machine)
  await expectHealthSays(scene, /not in sync/)
  await scene.site.start(machine)
  return name
}

async function cutLink(scene: Scene): Promise<string> {
  const { network, machines } = scene.site
  const { machine, name } = await choose(scene)
  for (const other of [clients, ...machines.filter((each) => each !== machine).map(({ id }) => id)]) {
    await network.cut(machine.id, other)
    await network.cut(other, machine.id)
  }
  await expectFailOver(scene, machine)
  await network.heal()
  return name
}

/** No command helps: the node must lose its roles by itself, and the ledger then waits for its return. */
async function slowDisk(scene: Scene): Promise<string> {
  const { site, ledger } = scene
  const { machine, name } = await choose(scene)
  const { id } = machine
  machine.slowDisk.delaySyncs(slowSyncMs)
  const roles = async (): Promise<string[]> => {
    const { partitions, quorum } = await readState(site.admin)
    const isController = typeof quorum === "string" || quorum.leaderId === id
    return [...(isController ? ["the quorum"] : []), ...partitions.filter(({ isr }) => isr.includes(id)).map(nameOf)]
  }
  const what = `node ${id} neither leads nor is in sync`
  await ledger.waitFor(what, () => roles().catch((error) => [String(error)]), lookEveryMs)
  await ledger.expectProgress()
  await expectHealthSays(scene, new RegExp(`node ${id}: `))
  machine.slowDisk.heal()
  return name
}

/** One bit of an old segment changes on a leader. Then a consumer and a worker read the partition. */
async function damagedBlock({ site, ledger }: Scene): Promise<string> {
  await site.createTopic(damagedTopic, 1, damagedTopicConfigs)
  await using client = await site.connect(await site.createUser(damagedTopic))
  // The balancer may still move the new partition.
  await ledger.expectHealthy()
  const placed = async () => succeeded(await site.admin.describeTopics([damagedTopic]))[0]!.partitions[0]!
  const { replicas } = await placed()
  const machine = site.machines.find(({ id }) => id === replicas[0])!
  const damage = new Damage(client, machine.node.options.dataDirectory)
  await damage.fill()
  await machine.node.stop()
  damage.changeBit()
  await site.start(machine)
  await ledger.waitFor(`node ${machine.id} leads the damaged partition`, async () => {
    await site.admin.electLeaders()
    return (await placed()).leader === machine.id ? [] : ["another node leads"]
  })
  const wasRepaired = damage.isRepaired
  const reading = new AbortController()
  const read = damage.read(reading.signal)
  await ledger
    .waitFor("all records are read, and the segment is repaired", () => damage.violations(), lookEveryMs)
    .finally(() => reading.abort())
  await read
  return `node ${machine.id}${wasRepaired ? ", repaired before the first read" : ""}`
}

async function newAddress(scene: Scene): Promise<string> {
  const { machine, name } = await choose(scene)
  await machine.node.stop()
  await scene.site.renumber(machine)
  await scene.site.start(machine)
  return name
}

/** No command moves a replica: the balancer must give the node its share of each topic. */
async function newNode({ site, ledger }: Scene): Promise<string> {
  const { id } = await site.addNode()
  const uneven = async (): Promise<string[]> =>
    succeeded(await site.admin.describeTopics()).flatMap(({ name, partitions }) => {
      const share = partitions.flatMap(({ replicas }) => replicas).length / site.machines.length
      const { length } = partitions.filter(({ isr }) => isr.includes(id))
      return Math.abs(length - share) <= 1 ? [] : [`it has ${length} replicas of ${name}`]
    })
  await ledger.waitFor(`node ${id} has its share`, uneven, lookEveryMs)
  return `node ${id}`
}

async function lateReturn(scene: Scene): Promise<string> {
  const { site } = scene
  const { machine, name } = await choose(scene)
  // Only this step needs tombstones that expire during an absence.
  await site.command("config", "set", `topic/${compactedTopic}`, "delete.retention.ms=1000")
  await machine.node.stop()
  await Promise.all([expectFailOver(scene, machine), sleep(absenceMs)])
  await expectHealthSays(scene, /warning: .*tombstones/)
  await site.start(machine)
  return name
}

async function drain(scene: Scene): Promise<string> {
  const { site } = scene
  expect(site.machines.length > 3, "the step drain needs new-node before it")
  const { machine, name } = await choose(scene)
  const command = ["cluster", "drain-node", String(machine.id)]
  const others = site.machines.filter((each) => each !== machine)
  for (const { disk } of others) await disk.fillTo(crowdedShare)
  await untilMeasured(scene)
  for (const flags of [["--dry-run"], []]) {
    const { code, stdout, stderr } = await site.attempt(...command, "--timeout", "10", ...flags)
    if (code === 0 || !/does not fit.*missing: \d/.test(stderr))
      scene.ledger.report([`${[...command, ...flags].join(" ")} was not refused: ${tail(stderr + stdout, 2)}`])
  }
  for (const { disk } of others) disk.giveSpaceBack()
  await untilMeasured(scene)
  await site.command(...command)
  await machine.node.stop()
  await site.removeNode(machine)
  return name
}

/** Waits until the nodes report the free space that their disks have. */
function untilMeasured({ site, ledger }: Scene): Promise<void> {
  const outdated = async (): Promise<string[]> => {
    const usage = await readUsage(site.admin)
    return site.machines.flatMap(({ id, disk }) => {
      const { usableBytes = 0, totalBytes = 1 } = usage.get(id) ?? {}
      return Math.abs(1 - usableBytes / totalBytes - disk.usedShare) < 0.05 ? [] : [`node ${id}`]
    })
  }
  return ledger.waitFor("the nodes have measured their disks", outdated, lookEveryMs)
}

/** Kills the node that does the balancer's work, for good. The next balancer must replace its replicas. */
async function lostNode(scene: Scene): Promise<string> {
  const { site, ledger } = scene
  const machine = site.machines[0]!
  const absence = "ottla.balancer.broker.absence.ms"
  await machine.node.kill()
  await expectFailOver(scene, machine)
  await expectHealthSays(scene, /not in sync.*is absent and may return/s)
  ledger.endFault()
  const { id } = await site.addNode()
  await site.command("config", "set", "broker", `${absence}=5000`)
  const unrepaired = async (): Promise<string[]> =>
    (await readState(site.admin)).partitions
      .filter(({ replicas, isr }) => replicas.length !== 3 || isr.length !== 3)
      .map(nameOf)
  await ledger.waitFor("each partition has three replicas in sync", unrepaired, lookEveryMs)
  await expectHealthSays(scene, /^(?!.*partitions? [^\n]*not in sync).*1 broker fenced/s)
  await site.command("config", "unset", "broker", absence)
  await site.removeNode(machine)
  return `node ${id} replaces node ${machine.id}`
}
