/**
 * `npm run compat -- kill-loop` and `power-cut`: crash all nodes at once under load, restart them, and check that
 * nothing acknowledged is lost and nothing deleted returns.
 *
 * Each round checks the new records, and one topic from its start. The last round checks everything. The seed decides
 * the faults and the deletions, but not what the processes are doing at that moment.
 */
import { setTimeout as pause } from "node:timers/promises"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { isClean, noFindings } from "../ledger.js"
import { positive } from "../options.js"
import { SeededRandom } from "../random.js"
import { expect } from "../work.js"
import { Nodes } from "./nodes.js"
import { Topic } from "./topic.js"
import { Transactions } from "./transactions.js"

type Options = Readonly<Record<string, string>>

const progressMsMax = 3000
const topicsMax = 10
const writerPausesMs = [0, 50, 150, 150] as const
const roundsPerInterruptedDeletion = 4
const roundsPerCrashedStart = 5
const roundsPerFlood = 4

export const killLoop = (options: Options): Promise<boolean> =>
  crashLoop("kill-loop", positive(options, "rounds", 200), options)
export const powerCut = (options: Options): Promise<boolean> =>
  crashLoop("power-cut", positive(options, "cuts", 20), options)

async function crashLoop(name: "kill-loop" | "power-cut", rounds: number, options: Options): Promise<boolean> {
  const say = (text: string): void => void process.stdout.write(`${name}: ${text}\n`)
  const seed = positive(options, "seed", Date.now() % 1_000_000_007)
  const partitions = positive(options, "partitions", 100)
  const loadMs = positive(options, "load-ms", 400)
  const random = new SeededRandom(seed)
  const nodes = await Nodes.create(options, name === "power-cut", random)
  say(`${rounds} rounds, ${nodes.count === 1 ? "one node" : "three nodes"}, ${partitions} partitions, seed ${seed}`)
  const topics = Array.from(
    { length: Math.min(topicsMax, partitions) },
    (_, index) =>
      new Topic(`${name}-${index}`, Math.ceil((partitions - index) / topicsMax), positive(options, "value-bytes", 500)),
  )
  const transactions = new Transactions()
  const findings = noFindings()
  const total = (count: (topic: Topic) => number): number => topics.reduce((sum, topic) => sum + count(topic), 0)
  const startedMs = Date.now()
  let crashedStarts = 0
  try {
    await nodes.start()
    let client = await nodes.connect()
    await transactions.create(client, nodes.count)
    for (let round = 1; round <= rounds && isClean(findings); round++) {
      await Promise.all(topics.map((topic) => topic.createIfDeleted(client)))
      await loadAndCrash(nodes, client, topics, transactions, loadMs, random)
      client.close()
      if (random.int(roundsPerCrashedStart) === 0) {
        await nodes.crashDuringStart()
        crashedStarts++
      }
      await nodes.start()
      client = await nodes.connect()
      const isLast = round === rounds
      await Promise.all(
        topics.map((topic, index) => topic.verify(client, isLast || index === round % topics.length, findings)),
      )
      if (isClean(findings)) await transactions.verify(client, isLast, findings)
      if (round % 10 !== 0 && !isLast && isClean(findings)) continue
      say(
        `${round} rounds, ${crashedStarts} crashed starts, ${total((each) => each.acknowledged)} acknowledged, ` +
          `${transactions.summary}, ${total((each) => each.deletions)} topics deleted, ` +
          `${total((each) => each.recordDeletions)} DeleteRecords: ${findings.lost} lost, ${findings.returned} returned, ` +
          `${findings.reordered} reordered, ${findings.gaps} gaps, ${findings.foreign} foreign, ` +
          `${Math.round((Date.now() - startedMs) / 1000)} s`,
      )
    }
  } catch (error) {
    say(`FAILED with --seed ${seed}\n${nodes.output}`)
    throw error
  }
  if (!isClean(findings)) {
    say(`FAILED with --seed ${seed}\n  ${findings.examples.join("\n  ")}`)
    return false
  }
  expect(total((each) => each.acknowledged) > 0, "no record was acknowledged: raise --load-ms")
  await nodes.stop()
  return true
}

/** Deletions and large batches can make a broker sync more than it must, so some rounds have none. */
async function loadAndCrash(
  nodes: Nodes,
  client: WireClient,
  topics: readonly Topic[],
  transactions: Transactions,
  loadMs: number,
  random: SeededRandom,
): Promise<void> {
  // The writers can fill a slow machine, so the transactions begin first.
  const { oneHasEnded, stopped } = transactions.run()
  await oneHasEnded
  const pace = {
    largeBatchEvery: random.int(2) === 0 ? 30 : undefined,
    pauseMs: writerPausesMs[random.int(writerPausesMs.length)]!,
  }
  const flooded = random.int(roundsPerFlood) === 0 ? topics[random.int(topics.length)] : undefined
  await Promise.all(topics.map((topic) => topic.startLoad(client, topic === flooded ? { isFlood: true } : pace)))
  const sometimes = async (change: (topic: Topic) => Promise<void>): Promise<void> => {
    if (random.int(2) === 0) return
    const topic = topics[random.int(topics.length)]!
    await pause(random.int(loadMs / 2))
    await change(topic)
  }
  const [share, isRecreated] = [random.int(101) / 100, random.int(4) > 0]
  // The crash interrupts this work. Each part records what was asked for and what was acknowledged.
  const changes = [
    sometimes((topic) => topic.deleteRecords(client, share)),
    sometimes(async (topic) => {
      await topic.delete(client)
      if (!isRecreated) return
      await topic.createIfDeleted(client)
      await topic.startLoad(client, pace)
    }),
  ]
  const work = Promise.allSettled([stopped, ...changes])
  // Most rounds wait for the deletions, so that a slow machine has something to lose too.
  if (random.int(roundsPerInterruptedDeletion) > 0)
    await Promise.race([Promise.allSettled(changes), pause(progressMsMax)])
  await pause(random.int(loadMs))
  await nodes.crash()
  await work
  await Promise.all(topics.map((topic) => topic.finishLoad()))
}
