/**
 * Runs rounds of faults on three nodes under load.
 *
 * After several rounds the load ends, all records are read and checked, and the nodes are stopped so that their files
 * can be compared. Then the run continues with a new topic.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { positive } from "../options.js"
import { SeededRandom } from "../random.js"
import type { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import { Bank, type BankReport } from "./bank.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { drawFault, type Fault } from "./faults.js"
import { summary } from "./gaps.js"
import { openNetwork, parseNetworkChoice } from "./open-network.js"
import { compareReplicas } from "./replicas.js"
import { type FaultReport, LoadedTopic, type RunReport } from "./run.js"

type Options = Readonly<Record<string, string>>

export interface RoundsPlan {
  /** The name of the command. */
  readonly name: string
  readonly rounds: number
  readonly faults: readonly Fault[]
  /** Names of the faults that are used without `--faults`. */
  readonly usual: readonly string[]
  readonly disks?: (seed: () => number) => Promise<readonly ForgetfulDisk[]>
}

/** Values of `--clients`. Without it, all clients run. */
const clientChoices = ["few", "bank"]
/** Default time limit. After it no new round starts, and the current one is completed and checked. */
const secondsMax = 24 * 3600

export interface RoundsResult {
  /** True: no record was lost, and no other error was found. */
  readonly isClean: boolean
  /** The reports of all rounds, including those that were already in the journal. */
  readonly reports: readonly FaultReport[]
}

/** Errors: throws `Skip` if the clients are not available, and an error if a round does not end. */
export async function playRounds(plan: RoundsPlan, options: Options): Promise<RoundsResult> {
  const say = (text: string): void => void process.stdout.write(`${plan.name}: ${text}\n`)
  const { rounds } = plan
  const roundsPerTopic = positive(options, "rounds-per-topic", 20)
  const partitions = positive(options, "partitions", 6)
  const seed = positive(options, "seed", Date.now() % 1_000_000_007)
  const wanted = chooseFaults(plan, options.faults)
  const { journal, evidence, clients } = options
  if (clients !== undefined && !clientChoices.includes(clients))
    throw new Error(`--clients ${clients}: use ${clientChoices.join(" or ")}`)
  const endMs = Date.now() + 1000 * positive(options, "seconds", secondsMax)
  // The first start can use up the time, because it builds clients.
  const goesOn = () => reports.length < rounds && (reports.length === 0 || Date.now() < endMs)
  const random = new SeededRandom(seed)
  const network = await openNetwork(parseNetworkChoice(options.network), nodeCount)
  const disks = (await plan.disks?.(() => random.int(2 ** 31))) ?? []
  say(`${rounds} rounds of ${wanted.map(({ name }) => name).join(" ")}, ${network.kind}, seed ${seed}`)

  const hasStaleLeaders = wanted.some(({ leavesStaleLeaders }) => leavesStaleLeaders)
  const cluster = await Cluster.create({
    network,
    home: options["data-directory"],
    folders: plan.disks && disks.map(({ directory }) => directory),
  })
  const reports: FaultReport[] = []
  let [acknowledged, failed, isClean] = [0, 0, true]
  for (let topicNumber = 1; goesOn() && isClean; topicNumber++) {
    await cluster.start()
    const loaded = await LoadedTopic.start(cluster, `topic-${topicNumber}`, partitions, {
      hasStaleLeaders,
      hasLibrdkafka: options.without !== "librdkafka",
      isLight: options.clients !== undefined,
    })
    const bank =
      options.clients === "bank" ? await Bank.start(cluster, loaded.view, `bank-${topicNumber}`, partitions) : undefined
    const before = reports.length
    let ended: RunReport
    let booked: BankReport | undefined
    try {
      for (let round = 0; round < roundsPerTopic && goesOn(); round++) {
        const report = await loaded.runFault(drawFault(wanted, random), random, disks)
        reports.push(report)
        await bank?.killWorker(random)
        if (journal !== undefined)
          appendFileSync(journal, `${JSON.stringify({ ...report, seed, round: reports.length })}\n`)
      }
      ended = await loaded.finish(topicNumber === 1 ? random : undefined)
      booked = await bank?.finish()
      await cluster.stop()
    } catch (error) {
      say(`round ${reports.length + 1} did not complete; repeat with --seed ${seed}`)
      if (evidence !== undefined) leaveEvidence(join(evidence, loaded.topic), loaded)
      throw error
    }
    const files = compareReplicas(
      cluster.nodes.map(({ directory }) => directory),
      Array.from({ length: partitions }, (_, partition) => `${loaded.topic}-${partition}`),
    )
    acknowledged += ended.acknowledged
    failed += ended.failed
    const violations = [...ended.violations, ...(booked?.violations ?? [])]
    isClean = violations.length === 0 && files.differences.length === 0
    if (booked !== undefined) say(booked.summary)
    say(
      `${reports.length} rounds, ${acknowledged} acknowledged, ${failed} failed, ${violations.length} violations, ` +
        `${files.differences.length} differences in ${(files.bytes / 2 ** 20).toFixed(1)} MiB of ${files.partitions} partitions`,
    )
    for (const text of [...violations, ...files.differences]) say(`  ${text}`)
    const isSlow = reports.slice(before).some(({ gapMs }) => gapMs > positive(options, "evidence-above-ms", 60_000))
    if (evidence !== undefined && (!isClean || isSlow)) leaveEvidence(join(evidence, loaded.topic), loaded)
  }
  await network.close()
  const all = journal === undefined ? reports : readJournal(journal)
  for (const name of new Set(all.map(({ fault }) => fault))) {
    const gaps = all.filter(({ fault }) => fault === name).map(({ gapMs }) => gapMs)
    say(`time without acknowledgements, ${name}: ${summary(gaps)}`)
  }
  say(
    `${reports.length} rounds, ${acknowledged} acknowledged, ${failed} failed, ` +
      `${isClean ? "0 lost, 0 violations" : `NOT CLEAN: --seed ${seed} --rounds ${reports.length}`}, seed ${seed}`,
  )
  return { isClean, reports: all }
}

function chooseFaults({ faults, usual }: RoundsPlan, asked: string | undefined): Fault[] {
  const names = asked?.split(",") ?? usual
  for (const name of names)
    if (!faults.some((fault) => fault.name === name))
      throw new Error(`--faults: there is no fault "${name}"; use ${faults.map((fault) => fault.name).join(" ")}`)
  return faults.filter(({ name }) => names.includes(name))
}

/** Writes the output of the nodes, and all recorded events with one event per line. */
function leaveEvidence(directory: string, { cluster, recorder }: LoadedTopic): void {
  mkdirSync(directory, { recursive: true })
  for (const { id, output } of cluster.nodes) writeFileSync(join(directory, `node-${id}.log`), output)
  const lines = recorder.inOrder().map((event) => JSON.stringify(event))
  writeFileSync(join(directory, "recorded.jsonl"), lines.join("\n"))
}

/** Returns the reports of earlier runs as well, so that the summary includes them. */
function readJournal(path: string): FaultReport[] {
  if (!existsSync(path)) return []
  return readFileSync(path, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as FaultReport)
}
