/**
 * Counts the work of Produce and Fetch requests in the brokers of any build.
 *
 * A Fetch that waits needs a Produce, so its row is a difference. There are four set-ups, each with its own topic:
 * Produce alone, with a consumer of either kind, and with a second replica. The row of a Fetch is the count of its
 * set-up minus that of Produce alone. So the rows of the follower have all that one record costs for one more replica:
 * each Fetch that it causes, the wait of the Produce, and the follower's write and sync.
 *
 * The next request is sent when all threads of the brokers sleep, so no two steps share a turn of the event loop or a
 * sync. Background work and other programs add to a count. So the rounds are counted in short windows, and a low
 * percentile is used. It leaves out work that is rarer than once in a window, such as a checkpoint.
 *
 * - Bytes: allocated in the JavaScript heap of the main thread. The contents of buffers are outside of it.
 * - Buffer bytes: requested with `Buffer.alloc` and its two variants. The cache of records is small and full.
 * - Closures: see `closures.ts`.
 * - Promises: as `async_hooks` reports them. Each `await` counts as one.
 * - Timers: the objects of `setTimeout`, `setInterval` and `setImmediate`.
 * - System calls and instructions: of all kinds and in all threads, if `perf stat` can count them.
 *
 * Buffers, closures, promises and timers are counted in a second run, because their counters change the other counts.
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

/** Of each set-up. The optimizing compiler needs several thousand calls of a function. */
const warmUpRounds = { bytes: 10_000, objects: 200 } as const
const roundsPerWindow = 50
/** Of each set-up. Bytes vary most. */
const windowsOf = { bytes: 30, others: 8 } as const

/** Resolves when it counts. The result stops it, and returns the counts. */
type Meter = (node: ProbedNode) => Promise<() => Promise<Counts>>

const probe: Meter = async (node) => {
  await node.takeCounts()
  return node.takeCounts
}

/** Returns the counts of each node for one round. */
async function countWindow(nodes: readonly ProbedNode[], rounds: Rounds, meter: Meter): Promise<Counts[]> {
  const watch = new IdleWatch(nodes.map(({ broker }) => broker.pid))
  const stops = await Promise.all(nodes.map(meter))
  for (let round = 0; round < roundsPerWindow; round++) await rounds.next(() => watch.untilIdle())
  const sums = await Promise.all(stops.map((stop) => stop()))
  watch.close()
  return sums.map((counts) => combine([counts], ([sum]) => sum! / roundsPerWindow))
}

/** Not the minimum, because a full garbage collection can make the bytes of a window too low. */
const tenthPercentile = (values: number[]): number =>
  values.sort((a, b) => a - b)[Math.floor((values.length - 1) / 10)]!

/** `all` has the order of `setups`. They take turns, so that a busy time of the machine affects each. */
async function countRows(
  nodes: readonly ProbedNode[],
  all: readonly Rounds[],
  meter: Meter,
  windows: number,
): Promise<CountTable> {
  const counted = all.map(() => ({ leader: [] as Counts[], follower: [] as Counts[] }))
  for (let window = 0; window < windows; window++)
    for (const [index, rounds] of all.entries()) {
      const [leader, follower] = await countWindow(nodes, rounds, meter)
      counted[index]!.leader.push(leader!)
      counted[index]!.follower.push(follower!)
    }
  const [produced, followed, consumed, sessions] = counted.map(({ leader }) => combine(leader, tenthPercentile))
  const [idle, following] = counted.map(({ follower }) => combine(follower, tenthPercentile))
  return {
    Produce: produced!,
    "follower's Fetch, at the leader": minus(followed!, produced!),
    "follower's Fetch, at the follower": minus(following!, idle!),
    "consumer's Fetch without a session": minus(consumed!, produced!),
    "consumer's Fetch with a session": minus(sessions!, produced!),
  }
}

/** Starts and warms a cluster, and returns a table for each meter. */
async function countRun(run: Run, meters: readonly { meter: Meter; windows: number }[]): Promise<CountTable[]> {
  const nodes = await startNodes(run)
  const all: Rounds[] = []
  try {
    for (const setup of setups) all.push(await openRounds({ host: "127.0.0.1", port: nodes[0].broker.port }, setup))
    await Promise.all(
      all.map(async (rounds) => {
        for (let round = 0; round < warmUpRounds[run.counts]; round++) await rounds.next()
      }),
    )
    const tables: CountTable[] = []
    for (const { meter, windows } of meters) tables.push(await countRows(nodes, all, meter, windows))
    return tables
  } finally {
    for (const rounds of all) rounds.close()
    await Promise.all(nodes.map(({ broker }) => broker.kill()))
  }
}

/** `directory`: a new folder for the data, which the caller deletes. */
export async function measureCounts(build: string, directory: string): Promise<CountTable> {
  const events = await countableEvents()
  const [ofPerf, bytes] = await countRun({ build, directory: join(directory, "bytes"), counts: "bytes" }, [
    { meter: ({ broker }) => startPerfStat(broker.pid, events), windows: windowsOf.others },
    { meter: probe, windows: windowsOf.bytes },
  ])
  const copy = join(directory, "build")
  copyWithClosureCounter(build, copy)
  const [objects] = await countRun({ build: copy, directory: join(directory, "objects"), counts: "objects" }, [
    { meter: probe, windows: windowsOf.others },
  ])
  return Object.fromEntries(
    Object.keys(bytes!).map((row) => [row, { ...bytes![row], ...objects![row], ...ofPerf![row] }]),
  )
}
