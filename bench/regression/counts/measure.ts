/**
 * Counts the work of Produce and Fetch requests in the brokers of any build.
 *
 * A Fetch that waits needs a Produce, so its row is a difference. There are four set-ups, each with its own topic:
 * Produce alone, with a consumer of either kind, and with a second replica. The row of a Fetch is the count of its
 * set-up minus that of Produce alone. So the rows of the follower have all that one record costs for one more replica:
 * each Fetch that it causes, the wait of the Produce, and the follower's write and sync.
 *
 * The next request is sent when all threads of the brokers sleep, so no two steps share a turn of the event loop or a
 * sync. Background work and other programs only add to a count. So the rounds are counted in short windows, and the
 * lowest count is used. It leaves out work that is rarer than once in a window, such as a checkpoint.
 *
 * - Bytes: allocated in the JavaScript heap of the main thread. The contents of buffers are outside of it.
 * - Closures: see `closures.ts`.
 * - Promises: as `async_hooks` reports them. Each `await` counts as one.
 * - Timers: the objects of `setTimeout`, `setInterval` and `setImmediate`.
 * - System calls and instructions: of all kinds and in all threads, if `perf stat` can count them.
 *
 * Closures, promises and timers are counted in a second run, because their counters change the other counts.
 */
import { join } from "node:path"
import { copyWithClosureCounter } from "./closures.js"
import { combine, type Counts, type CountTable, minus } from "./columns.js"
import { IdleWatch } from "./idle.js"
import { followerId, leaderId, type ProbedNode, type Run, startNodes } from "./nodes.js"
import { countableEvents, startPerfStat } from "./perf-stat.js"
import { openRounds, type Rounds, type Setup } from "./rounds.js"

/** The names of the topics have the same length. */
const setups: readonly Setup[] = [
  { topic: "produced", replicas: [leaderId] },
  { topic: "followed", replicas: [leaderId, followerId] },
  { topic: "consumed", replicas: [leaderId], consumer: "without a session" },
  { topic: "sessions", replicas: [leaderId], consumer: "with a session" },
]

interface Plan {
  /** Of each set-up. */
  readonly warmUpRounds: number
  readonly windows: number
  readonly events: readonly string[]
}

const roundsPerWindow = 50

type NodeCounts = readonly [leader: Counts, follower: Counts]

/** Returns the counts of each node for one round. */
async function countWindow(nodes: readonly ProbedNode[], rounds: Rounds, { events }: Plan): Promise<Counts[]> {
  const watch = new IdleWatch(nodes.map(({ broker }) => broker.pid))
  const takeCounts = (): Promise<Counts[]> => Promise.all(nodes.map((node) => node.takeCounts()))
  await takeCounts()
  const stops = await Promise.all(nodes.map(({ broker }) => startPerfStat(broker.pid, events)))
  for (let round = 0; round < roundsPerWindow; round++) await rounds.next(() => watch.untilIdle())
  watch.close()
  const ofPerf = await Promise.all(stops.map((stop) => stop()))
  const ofProbes = await takeCounts()
  return ofProbes.map((counts, node) => combine([{ ...counts, ...ofPerf[node] }], ([sum]) => sum! / roundsPerWindow))
}

function lowestOf(windows: readonly Counts[][]): NodeCounts {
  const lowestAt = (node: number): Counts =>
    combine(
      windows.map((counts) => counts[node]!),
      (values) => Math.min(...values),
    )
  return [lowestAt(0), lowestAt(1)]
}

function rowsOf([produced, followed, consumed, sessions]: readonly NodeCounts[]): CountTable {
  const [produce, idleFollower] = produced!
  return {
    Produce: produce,
    "follower's Fetch, at the leader": minus(followed![0], produce),
    "follower's Fetch, at the follower": minus(followed![1], idleFollower),
    "consumer's Fetch without a session": minus(consumed![0], produce),
    "consumer's Fetch with a session": minus(sessions![0], produce),
  }
}

async function countRun(run: Run, plan: Plan): Promise<CountTable> {
  const nodes = await startNodes(run)
  const all: Rounds[] = []
  try {
    for (const setup of setups) all.push(await openRounds({ host: "127.0.0.1", port: nodes[0].broker.port }, setup))
    await Promise.all(
      all.map(async (rounds) => {
        for (let round = 0; round < plan.warmUpRounds; round++) await rounds.next()
      }),
    )
    const windows = all.map((): Counts[][] => [])
    for (let window = 0; window < plan.windows; window++)
      for (const [index, rounds] of all.entries()) windows[index]!.push(await countWindow(nodes, rounds, plan))
    return rowsOf(windows.map(lowestOf))
  } finally {
    for (const rounds of all) rounds.close()
    await Promise.all(nodes.map(({ broker }) => broker.kill()))
  }
}

/** `directory`: a new folder for the data, which the caller deletes. */
export async function measureCounts(build: string, directory: string): Promise<CountTable> {
  const plain = await countRun(
    { build, directory: join(directory, "bytes"), counts: "bytes" },
    { warmUpRounds: 10_000, windows: 20, events: await countableEvents() },
  )
  const copy = join(directory, "build")
  copyWithClosureCounter(build, copy)
  const objects = await countRun(
    { build: copy, directory: join(directory, "objects"), counts: "objects" },
    { warmUpRounds: 200, windows: 7, events: [] },
  )
  return Object.fromEntries(Object.entries(plain).map(([row, counts]) => [row, { ...counts, ...objects[row] }]))
}
